-- The books of a paid order as plain transactions, each step in one round trip. A repeated step
-- changes nothing. Each order has an escrow wallet, and each movement of money has two postings.
CREATE DATABASE bench;
USE bench;
CREATE TABLE stock (sku INT PRIMARY KEY, available BIGINT NOT NULL CHECK (available >= 0));
CREATE TABLE orders (
    id BIGINT PRIMARY KEY, state VARCHAR(16) NOT NULL, fen BIGINT NOT NULL, payee VARCHAR(64),
    points INT, receipt VARCHAR(32), INDEX (state));
CREATE TABLE payments (
    id VARCHAR(32) PRIMARY KEY, order_id BIGINT NOT NULL, fen BIGINT NOT NULL,
    state VARCHAR(16) NOT NULL, url VARCHAR(255), INDEX (state));
CREATE TABLE receipts (
    id VARCHAR(32) PRIMARY KEY, fen BIGINT NOT NULL, paid_at DATETIME(3) NOT NULL, INDEX (paid_at));
CREATE TABLE wallets (wallet VARCHAR(64) PRIMARY KEY, balance BIGINT NOT NULL);
CREATE TABLE postings (
    id BIGINT AUTO_INCREMENT PRIMARY KEY, wallet VARCHAR(64) NOT NULL, fen BIGINT NOT NULL,
    order_id BIGINT NOT NULL, INDEX (wallet));
INSERT INTO stock VALUES (1, 10000000);
INSERT INTO wallets VALUES ('external:demo', 0), ('merchant:m', 0), ('platform:fees', 0);

DELIMITER //
CREATE PROCEDURE reserve(number BIGINT)
BEGIN
    START TRANSACTION;
    INSERT IGNORE INTO orders (id, state, fen) VALUES (number, 'reserved', 900);
    IF ROW_COUNT() = 1 THEN UPDATE stock SET available = available - 1 WHERE sku = 1; END IF;
    COMMIT;
END//

CREATE PROCEDURE price(number BIGINT)
    UPDATE orders SET fen = fen + 100, payee = 'merchant:m', points = 500
    WHERE id = number AND state = 'reserved' AND payee IS NULL//

-- Two transactions, because the provider is called between them.
CREATE PROCEDURE payment(number BIGINT)
BEGIN
    INSERT IGNORE INTO payments
    SELECT MD5(id), id, fen, 'pending', NULL FROM orders WHERE id = number AND state = 'reserved';
    UPDATE payments SET url = CONCAT('/v1/payments/demo/page#id=', id) WHERE id = MD5(number);
END//

CREATE PROCEDURE callback(number BIGINT)
BEGIN
    DECLARE amount, bought BIGINT;
    DECLARE escrow VARCHAR(64);
    START TRANSACTION;
    SELECT fen, order_id, CONCAT('escrow:', order_id) INTO amount, bought, escrow FROM payments
    WHERE id = MD5(number) AND state = 'pending' FOR UPDATE;
    IF amount IS NOT NULL THEN
        INSERT INTO receipts VALUES (MD5(number), amount, NOW(3));
        UPDATE payments SET state = 'paid', url = NULL WHERE id = MD5(number);
        UPDATE orders SET state = 'paid', receipt = MD5(number)
        WHERE id = bought AND state = 'reserved' AND fen = amount;
        INSERT INTO wallets VALUES (escrow, amount);
        INSERT INTO postings (wallet, fen, order_id)
        VALUES ('external:demo', -amount, bought), (escrow, amount, bought);
        -- The row that all payments share is locked last.
        UPDATE wallets SET balance = balance - amount WHERE wallet = 'external:demo';
    END IF;
    COMMIT;
END//

CREATE PROCEDURE complete(number BIGINT)
BEGIN
    DECLARE amount, fee BIGINT;
    DECLARE seller VARCHAR(64);
    DECLARE escrow VARCHAR(64) DEFAULT CONCAT('escrow:', number);
    START TRANSACTION;
    SELECT fen, fen * points DIV 10000, payee INTO amount, fee, seller FROM orders
    WHERE id = number AND state = 'paid' FOR UPDATE;
    IF amount IS NOT NULL THEN
        UPDATE orders SET state = 'completed' WHERE id = number;
        UPDATE wallets SET balance = balance - amount WHERE wallet = escrow;
        INSERT INTO postings (wallet, fen, order_id)
        VALUES (escrow, fee - amount, number), (seller, amount - fee, number),
            (escrow, -fee, number), ('platform:fees', fee, number);
        UPDATE wallets SET balance = balance + amount - fee WHERE wallet = seller;
        UPDATE wallets SET balance = balance + fee WHERE wallet = 'platform:fees';
    END IF;
    COMMIT;
END//
