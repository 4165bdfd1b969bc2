-- One transfer in one round trip. The key of postings rejects a repeated request, and the check
-- rejects an overdraft. The request leads the key, so that inserts append.
CREATE DATABASE bench;
USE bench;
CREATE TABLE wallets (wallet BIGINT PRIMARY KEY, balance BIGINT NOT NULL CHECK (balance >= 0));
CREATE TABLE postings (
    request BIGINT, wallet BIGINT, fen BIGINT NOT NULL, PRIMARY KEY (request, wallet));

DELIMITER //
CREATE PROCEDURE transfer(payer BIGINT, payee BIGINT, amount BIGINT, id BIGINT)
BEGIN
    -- Rows are locked in the order of their keys, which rules out deadlocks.
    DECLARE low BIGINT DEFAULT LEAST(payer, payee);
    DECLARE high BIGINT DEFAULT GREATEST(payer, payee);
    DECLARE to_low BIGINT DEFAULT IF(payee < payer, amount, -amount);
    DECLARE EXIT HANDLER FOR SQLEXCEPTION BEGIN ROLLBACK; RESIGNAL; END;
    START TRANSACTION;
    UPDATE wallets SET balance = balance + to_low WHERE wallet = low;
    UPDATE wallets SET balance = balance - to_low WHERE wallet = high;
    INSERT INTO postings VALUES (id, payer, -amount), (id, payee, amount);
    COMMIT;
END//
