SET NAMES utf8mb4 COLLATE utf8mb4_general_ci;
CREATE TABLE `claims` (
  `grant_id` bigint(20) NOT NULL,
  `pool` varchar(64) CHARACTER SET ascii COLLATE ascii_bin NOT NULL,
  `user` bigint(20) unsigned NOT NULL,
  `packet` bigint(20) NOT NULL,
  `amount` bigint(20) NOT NULL,
  `granted_at` bigint(20) NOT NULL,
  `shard` int(11) GENERATED ALWAYS AS (`grant_id` >> 48) VIRTUAL,
  `sequence` bigint(20) GENERATED ALWAYS AS (`grant_id` & 281474976710655) VIRTUAL,
  `request_hash` bigint(20) DEFAULT NULL,
  `user_text` varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_nopad_bin DEFAULT NULL,
  PRIMARY KEY (`grant_id`),
  KEY `claims_by_user` (`user`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_bin ROW_FORMAT=DYNAMIC;
CREATE TABLE `cursors` (
  `lane` varchar(191) NOT NULL,
  `segment` bigint(20) NOT NULL,
  `offset` bigint(20) NOT NULL,
  PRIMARY KEY (`lane`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_bin ROW_FORMAT=DYNAMIC;
CREATE TABLE `event_deliveries` (
  `name` varchar(64) CHARACTER SET ascii COLLATE ascii_bin NOT NULL,
  `entry_id` bigint(20) NOT NULL,
  `due_at` bigint(20) DEFAULT NULL,
  PRIMARY KEY (`name`,`entry_id`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_bin ROW_FORMAT=DYNAMIC;
CREATE TABLE `event_groups` (
  `name` varchar(64) CHARACTER SET ascii COLLATE ascii_bin NOT NULL,
  `created_at` bigint(20) DEFAULT NULL,
  PRIMARY KEY (`name`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_bin ROW_FORMAT=DYNAMIC;
CREATE TABLE `event_positions` (
  `name` varchar(64) CHARACTER SET ascii COLLATE ascii_bin NOT NULL,
  `shard` bigint(20) NOT NULL,
  `sequence` bigint(20) DEFAULT NULL,
  PRIMARY KEY (`name`,`shard`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_bin ROW_FORMAT=DYNAMIC;
CREATE TABLE `follows` (
  `follower` varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_nopad_bin NOT NULL,
  `host` varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_nopad_bin NOT NULL,
  `followed_at` bigint(20) DEFAULT NULL,
  PRIMARY KEY (`follower`,`host`),
  KEY `follows_by_host` (`host`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_bin ROW_FORMAT=DYNAMIC;
CREATE TABLE `gifts` (
  `id` varchar(64) CHARACTER SET ascii COLLATE ascii_bin NOT NULL,
  `room` varchar(64) CHARACTER SET ascii COLLATE ascii_bin NOT NULL,
  `sender` varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_nopad_bin NOT NULL,
  `host` varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_nopad_bin NOT NULL,
  `gift` varchar(64) CHARACTER SET ascii COLLATE ascii_bin NOT NULL,
  `count` bigint(20) DEFAULT NULL,
  `fen` bigint(20) DEFAULT NULL,
  `host_fen` bigint(20) DEFAULT NULL,
  `sent_at` bigint(20) DEFAULT NULL,
  PRIMARY KEY (`id`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_bin ROW_FORMAT=DYNAMIC;
CREATE TABLE `holds` (
  `hold` varchar(64) CHARACTER SET ascii COLLATE ascii_bin NOT NULL,
  `wallet` varchar(137) CHARACTER SET utf8mb4 COLLATE utf8mb4_nopad_bin NOT NULL,
  `payee` varchar(137) CHARACTER SET utf8mb4 COLLATE utf8mb4_nopad_bin NOT NULL,
  `fen` bigint(20) DEFAULT NULL,
  `state` varchar(64) CHARACTER SET ascii COLLATE ascii_bin NOT NULL,
  `captured` bigint(20) DEFAULT NULL,
  `created_at` bigint(20) DEFAULT NULL,
  `expires_at` bigint(20) DEFAULT NULL,
  `ended_at` bigint(20) DEFAULT NULL,
  PRIMARY KEY (`hold`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_bin ROW_FORMAT=DYNAMIC;
CREATE TABLE `inbox_messages` (
  `recipient` varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_nopad_bin NOT NULL,
  `id` varchar(64) CHARACTER SET ascii COLLATE ascii_bin NOT NULL,
  `seq` bigint(20) DEFAULT NULL,
  `type` varchar(64) CHARACTER SET ascii COLLATE ascii_bin NOT NULL,
  `sender` varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_nopad_bin NOT NULL,
  `body` text DEFAULT NULL,
  `sent_at` bigint(20) DEFAULT NULL,
  PRIMARY KEY (`recipient`,`id`),
  KEY `inbox_messages_by_recipient_sender_id` (`recipient`,`sender`,`id`),
  KEY `inbox_messages_by_sent_at` (`sent_at`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_bin ROW_FORMAT=DYNAMIC;
CREATE TABLE `log_entries` (
  `last_id` bigint(20) NOT NULL,
  `entries` mediumtext CHARACTER SET ascii COLLATE ascii_general_ci NOT NULL,
  PRIMARY KEY (`last_id`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_bin ROW_FORMAT=DYNAMIC;
CREATE TABLE `orders` (
  `order_id` varchar(64) CHARACTER SET ascii COLLATE ascii_bin NOT NULL,
  `sku` varchar(64) CHARACTER SET ascii COLLATE ascii_bin NOT NULL,
  `slice` bigint(20) NOT NULL,
  `user` bigint(20) unsigned NOT NULL,
  `qty` bigint(20) NOT NULL,
  `price` bigint(20) NOT NULL,
  `state` varchar(16) CHARACTER SET ascii COLLATE ascii_bin NOT NULL,
  `reserved_at` bigint(20) NOT NULL,
  `expires_at` bigint(20) NOT NULL,
  `paid_at` bigint(20) DEFAULT NULL,
  `ended_at` bigint(20) DEFAULT NULL,
  `payment` varchar(64) DEFAULT NULL,
  `paid_fen` bigint(20) NOT NULL,
  `refunded_fen` bigint(20) NOT NULL,
  `restocked` bigint(20) NOT NULL,
  `request_hash` bigint(20) DEFAULT NULL,
  `user_text` varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_nopad_bin DEFAULT NULL,
  PRIMARY KEY (`order_id`),
  KEY `orders_by_user` (`user`),
  KEY `orders_by_state` (`state`,`reserved_at`),
  KEY `orders_by_sku` (`sku`,`state`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_bin ROW_FORMAT=DYNAMIC;
CREATE TABLE `outbox` (
  `entry_id` bigint(20) NOT NULL,
  `id` varchar(64) CHARACTER SET ascii COLLATE ascii_bin NOT NULL,
  `type` varchar(64) NOT NULL,
  `subject` varchar(64) NOT NULL,
  `time` bigint(20) NOT NULL,
  `data` longtext NOT NULL,
  PRIMARY KEY (`entry_id`),
  UNIQUE KEY `outbox_by_id` (`id`),
  KEY `outbox_by_time` (`time`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_bin ROW_FORMAT=DYNAMIC;
CREATE TABLE `payments` (
  `id` bigint(20) NOT NULL,
  `order_id` varchar(64) CHARACTER SET ascii COLLATE ascii_bin NOT NULL,
  `payment` varchar(64) NOT NULL,
  `fen` bigint(20) NOT NULL,
  `outcome` varchar(16) CHARACTER SET ascii COLLATE ascii_bin NOT NULL,
  `at` bigint(20) NOT NULL,
  `settled_fen` bigint(20) NOT NULL DEFAULT 0,
  PRIMARY KEY (`id`),
  KEY `payments_by_order` (`order_id`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_bin ROW_FORMAT=DYNAMIC;
CREATE TABLE `pool_secrets` (
  `key` bigint(20) NOT NULL,
  `seed` varchar(64) CHARACTER SET ascii COLLATE ascii_bin NOT NULL,
  PRIMARY KEY (`key`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_bin ROW_FORMAT=DYNAMIC;
CREATE TABLE `pools` (
  `key` bigint(20) NOT NULL,
  `family` varchar(16) CHARACTER SET ascii COLLATE ascii_bin NOT NULL,
  `name` varchar(64) CHARACTER SET ascii COLLATE ascii_bin NOT NULL,
  `created` tinyint(4) NOT NULL,
  `control_version` bigint(20) NOT NULL,
  `opens_at` bigint(20) NOT NULL,
  `closes_at` bigint(20) NOT NULL,
  `user_limit` bigint(20) NOT NULL,
  `highest_limit` bigint(20) NOT NULL,
  `paused` tinyint(4) NOT NULL,
  `closing` tinyint(4) NOT NULL,
  `closed` tinyint(4) NOT NULL,
  `created_at` bigint(20) NOT NULL,
  `closed_at` bigint(20) NOT NULL,
  `created_by` varchar(64) NOT NULL,
  `funded` bigint(20) NOT NULL,
  `leased` bigint(20) NOT NULL,
  `taken_back` bigint(20) NOT NULL,
  `leases` bigint(20) NOT NULL,
  `take_backs` bigint(20) NOT NULL,
  PRIMARY KEY (`key`),
  UNIQUE KEY `pools_by_name` (`family`,`name`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_bin ROW_FORMAT=DYNAMIC;
CREATE TABLE `postings` (
  `wallet` varchar(137) CHARACTER SET utf8mb4 COLLATE utf8mb4_nopad_bin NOT NULL,
  `transfer` varchar(64) CHARACTER SET ascii COLLATE ascii_bin NOT NULL,
  `peer` varchar(137) CHARACTER SET utf8mb4 COLLATE utf8mb4_nopad_bin NOT NULL,
  `fen` bigint(20) DEFAULT NULL,
  `kind` varchar(64) CHARACTER SET ascii COLLATE ascii_bin NOT NULL,
  `memo` text DEFAULT NULL,
  `posted_at` bigint(20) DEFAULT NULL,
  PRIMARY KEY (`wallet`,`transfer`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_bin ROW_FORMAT=DYNAMIC;
CREATE TABLE `provider_payments` (
  `provider` varchar(64) CHARACTER SET ascii COLLATE ascii_bin NOT NULL,
  `payment` varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_nopad_bin NOT NULL,
  `wallet` text DEFAULT NULL,
  `order_id` text DEFAULT NULL,
  `fen` bigint(20) DEFAULT NULL,
  `received_at` bigint(20) DEFAULT NULL,
  PRIMARY KEY (`provider`,`payment`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_bin ROW_FORMAT=DYNAMIC;
CREATE TABLE `rains` (
  `pool` varchar(64) CHARACTER SET ascii COLLATE ascii_bin NOT NULL,
  `kind` varchar(16) CHARACTER SET ascii COLLATE ascii_bin NOT NULL,
  `count` bigint(20) NOT NULL,
  `amount` bigint(20) NOT NULL,
  `min_amount` bigint(20) NOT NULL,
  `max_amount` bigint(20) NOT NULL,
  `user_limit` bigint(20) NOT NULL,
  `opens_at` bigint(20) DEFAULT NULL,
  `closes_at` bigint(20) DEFAULT NULL,
  `state` varchar(16) CHARACTER SET ascii COLLATE ascii_bin NOT NULL,
  `durability` varchar(16) CHARACTER SET ascii COLLATE ascii_bin NOT NULL,
  `slices` bigint(20) NOT NULL,
  `regions` text DEFAULT NULL,
  `commitment` varchar(64) CHARACTER SET ascii COLLATE ascii_bin NOT NULL,
  `seed` varchar(64) CHARACTER SET ascii COLLATE ascii_bin DEFAULT NULL,
  `created_at` bigint(20) DEFAULT NULL,
  `created_by` varchar(64) DEFAULT NULL,
  `closed_at` bigint(20) DEFAULT NULL,
  PRIMARY KEY (`pool`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_bin ROW_FORMAT=DYNAMIC;
CREATE TABLE `refunds` (
  `id` bigint(20) NOT NULL,
  `order_id` varchar(64) CHARACTER SET ascii COLLATE ascii_bin NOT NULL,
  `request` varchar(64) NOT NULL,
  `fen` bigint(20) NOT NULL,
  `restocked` bigint(20) NOT NULL,
  `at` bigint(20) NOT NULL,
  `payment` varchar(64) DEFAULT NULL,
  PRIMARY KEY (`id`),
  KEY `refunds_by_order` (`order_id`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_bin ROW_FORMAT=DYNAMIC;
CREATE TABLE `retention_horizons` (
  `name` varchar(64) CHARACTER SET ascii COLLATE ascii_bin NOT NULL,
  `deleted_before` bigint(20) DEFAULT NULL,
  PRIMARY KEY (`name`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_bin ROW_FORMAT=DYNAMIC;
CREATE TABLE `retired_rains` (
  `entry_id` bigint(20) NOT NULL,
  `pool_key` bigint(20) NOT NULL,
  `record` text CHARACTER SET ascii COLLATE ascii_bin NOT NULL,
  PRIMARY KEY (`entry_id`),
  KEY `retired_rains_by_pool` (`pool_key`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_bin ROW_FORMAT=DYNAMIC;
CREATE TABLE `room_events` (
  `room` varchar(64) CHARACTER SET ascii COLLATE ascii_bin NOT NULL,
  `epoch` varchar(64) CHARACTER SET ascii COLLATE ascii_bin NOT NULL,
  `position` bigint(20) NOT NULL,
  `data` text DEFAULT NULL,
  `published_at` bigint(20) DEFAULT NULL,
  PRIMARY KEY (`room`,`epoch`,`position`),
  KEY `room_events_by_published_at` (`published_at`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_bin ROW_FORMAT=DYNAMIC;
CREATE TABLE `room_messages` (
  `room` varchar(64) CHARACTER SET ascii COLLATE ascii_bin NOT NULL,
  `id` varchar(64) CHARACTER SET ascii COLLATE ascii_bin NOT NULL,
  `sender` varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_nopad_bin NOT NULL,
  `body` text DEFAULT NULL,
  `sent_at` bigint(20) DEFAULT NULL,
  PRIMARY KEY (`room`,`id`),
  KEY `room_messages_by_sent_at` (`sent_at`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_bin ROW_FORMAT=DYNAMIC;
CREATE TABLE `rooms` (
  `room` varchar(64) CHARACTER SET ascii COLLATE ascii_bin NOT NULL,
  `state` varchar(64) CHARACTER SET ascii COLLATE ascii_bin NOT NULL,
  `host` varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_nopad_bin NOT NULL,
  `title` text DEFAULT NULL,
  `cover` text DEFAULT NULL,
  `opened_at` bigint(20) DEFAULT NULL,
  `closed_at` bigint(20) DEFAULT NULL,
  PRIMARY KEY (`room`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_bin ROW_FORMAT=DYNAMIC;
CREATE TABLE `schema_migrations` (
  `number` int(11) NOT NULL,
  `name` varchar(64) NOT NULL,
  `applied_at` bigint(20) NOT NULL,
  PRIMARY KEY (`number`)
) ENGINE=InnoDB DEFAULT CHARSET=latin1 COLLATE=latin1_swedish_ci;
CREATE TABLE `sink_positions` (
  `name` varchar(64) CHARACTER SET ascii COLLATE ascii_bin NOT NULL,
  `shard` bigint(20) NOT NULL,
  `sequence` bigint(20) DEFAULT NULL,
  PRIMARY KEY (`name`,`shard`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_bin ROW_FORMAT=DYNAMIC;
CREATE TABLE `sink_retries` (
  `name` varchar(64) CHARACTER SET ascii COLLATE ascii_bin NOT NULL,
  `entry_id` bigint(20) NOT NULL,
  `due_at` bigint(20) DEFAULT NULL,
  `attempts` bigint(20) DEFAULT NULL,
  `rejections` bigint(20) DEFAULT NULL,
  `failed_at` bigint(20) DEFAULT NULL,
  `reason` text DEFAULT NULL,
  `type` text DEFAULT NULL,
  `subject` text DEFAULT NULL,
  `happened_at` bigint(20) DEFAULT NULL,
  `body` text DEFAULT NULL,
  PRIMARY KEY (`name`,`entry_id`),
  KEY `sink_retries_by_name_due_at` (`name`,`due_at`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_bin ROW_FORMAT=DYNAMIC;
CREATE TABLE `sinks` (
  `name` varchar(64) CHARACTER SET ascii COLLATE ascii_bin NOT NULL,
  `sender` varchar(64) CHARACTER SET ascii COLLATE ascii_bin NOT NULL,
  `beat` bigint(20) DEFAULT NULL,
  `renewed_at` bigint(20) DEFAULT NULL,
  `failures` bigint(20) DEFAULT NULL,
  `last_error` text DEFAULT NULL,
  `lag_ms` bigint(20) DEFAULT NULL,
  `retrying` bigint(20) DEFAULT NULL,
  `dead` bigint(20) DEFAULT NULL,
  PRIMARY KEY (`name`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_bin ROW_FORMAT=DYNAMIC;
CREATE TABLE `slices` (
  `pool_key` bigint(20) NOT NULL,
  `slice` bigint(20) NOT NULL,
  `shard` bigint(20) NOT NULL,
  `credited` bigint(20) NOT NULL,
  `credits` bigint(20) NOT NULL,
  `returned` bigint(20) NOT NULL,
  `returns` bigint(20) NOT NULL,
  `granted` bigint(20) NOT NULL,
  `granted_amount` bigint(20) NOT NULL,
  `pending` bigint(20) NOT NULL,
  `sold` bigint(20) NOT NULL,
  `quarantined` bigint(20) NOT NULL,
  `sealed` tinyint(4) NOT NULL,
  `retired` bigint(20) NOT NULL,
  `lost` tinyint(4) NOT NULL,
  PRIMARY KEY (`pool_key`,`slice`),
  KEY `slices_by_shard` (`shard`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_bin ROW_FORMAT=DYNAMIC;
CREATE TABLE `stock` (
  `sku` varchar(64) CHARACTER SET ascii COLLATE ascii_bin NOT NULL,
  `units` bigint(20) NOT NULL,
  `price` bigint(20) NOT NULL,
  `hold_ms` bigint(20) NOT NULL,
  `user_limit` bigint(20) NOT NULL,
  `opens_at` bigint(20) DEFAULT NULL,
  `closes_at` bigint(20) DEFAULT NULL,
  `state` varchar(16) CHARACTER SET ascii COLLATE ascii_bin NOT NULL,
  `durability` varchar(16) CHARACTER SET ascii COLLATE ascii_bin NOT NULL,
  `slices` bigint(20) NOT NULL,
  `regions` text DEFAULT NULL,
  `created_at` bigint(20) DEFAULT NULL,
  `created_by` varchar(64) DEFAULT NULL,
  `closed_at` bigint(20) DEFAULT NULL,
  PRIMARY KEY (`sku`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_bin ROW_FORMAT=DYNAMIC;
CREATE TABLE `stock_movements` (
  `id` bigint(20) NOT NULL,
  `sku` varchar(64) CHARACTER SET ascii COLLATE ascii_bin NOT NULL,
  `order_id` varchar(64) CHARACTER SET ascii COLLATE ascii_bin DEFAULT NULL,
  `movement` varchar(16) CHARACTER SET ascii COLLATE ascii_bin NOT NULL,
  `units` bigint(20) NOT NULL,
  `at` bigint(20) NOT NULL,
  PRIMARY KEY (`id`),
  KEY `stock_movements_by_sku` (`sku`,`at`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_bin ROW_FORMAT=DYNAMIC;
CREATE TABLE `timers` (
  `name` varchar(64) CHARACTER SET ascii COLLATE ascii_bin NOT NULL,
  `cron` text DEFAULT NULL,
  `zone` text DEFAULT NULL,
  `data` text DEFAULT NULL,
  `next_at` bigint(20) DEFAULT NULL,
  `last_at` bigint(20) DEFAULT NULL,
  `fired` bigint(20) DEFAULT NULL,
  PRIMARY KEY (`name`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_bin ROW_FORMAT=DYNAMIC;
CREATE TABLE `wallet_transit` (
  `shard` bigint(20) NOT NULL,
  `fen` bigint(20) DEFAULT NULL,
  `checksum` bigint(20) DEFAULT NULL,
  PRIMARY KEY (`shard`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_bin ROW_FORMAT=DYNAMIC;
CREATE TABLE `wallets` (
  `wallet` varchar(137) CHARACTER SET utf8mb4 COLLATE utf8mb4_nopad_bin NOT NULL,
  `balance` bigint(20) DEFAULT NULL,
  `held` bigint(20) DEFAULT NULL,
  PRIMARY KEY (`wallet`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_bin ROW_FORMAT=DYNAMIC;
CREATE TABLE `watermarks` (
  `shard` bigint(20) NOT NULL,
  `epoch` bigint(20) NOT NULL,
  `sequence` bigint(20) NOT NULL,
  `time` bigint(20) NOT NULL,
  PRIMARY KEY (`shard`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_bin ROW_FORMAT=DYNAMIC;
CREATE ALGORITHM=UNDEFINED SQL SECURITY INVOKER VIEW `v1_claims` AS select `claims`.`pool` AS `pool`,`claims`.`user` AS `user`,`claims`.`packet` AS `packet`,`claims`.`amount` AS `amount`,`claims`.`granted_at` AS `granted_at`,`claims`.`grant_id` AS `grant_id`,`claims`.`shard` AS `shard`,`claims`.`sequence` AS `sequence`,`claims`.`user_text` AS `user_text` from `claims`;
CREATE ALGORITHM=UNDEFINED SQL SECURITY INVOKER VIEW `v1_events` AS select `outbox`.`entry_id` AS `entry_id`,json_object('specversion','1.0','id',`outbox`.`id`,'source','/downpour','type',`outbox`.`type`,'subject',`outbox`.`subject`,'time',concat(left(date_format('1970-01-01 00:00:00' + interval `outbox`.`time` * 1000 microsecond,'%Y-%m-%dT%H:%i:%s.%f'),23),'Z'),'datacontenttype','application/json','data',json_extract(`outbox`.`data`,'$')) AS `event` from `outbox`;
CREATE ALGORITHM=UNDEFINED SQL SECURITY INVOKER VIEW `v1_follows` AS select `follows`.`follower` AS `follower`,`follows`.`host` AS `host`,`follows`.`followed_at` AS `followed_at` from `follows`;
CREATE ALGORITHM=UNDEFINED SQL SECURITY INVOKER VIEW `v1_gifts` AS select `gifts`.`id` AS `id`,`gifts`.`room` AS `room`,`gifts`.`sender` AS `sender`,`gifts`.`host` AS `host`,`gifts`.`gift` AS `gift`,`gifts`.`count` AS `count`,`gifts`.`fen` AS `fen`,`gifts`.`host_fen` AS `host_fen`,`gifts`.`sent_at` AS `sent_at` from `gifts`;
CREATE ALGORITHM=UNDEFINED SQL SECURITY INVOKER VIEW `v1_holds` AS select `holds`.`hold` AS `hold`,`holds`.`wallet` AS `wallet`,`holds`.`payee` AS `payee`,`holds`.`fen` AS `fen`,`holds`.`state` AS `state`,`holds`.`captured` AS `captured`,`holds`.`created_at` AS `created_at`,`holds`.`expires_at` AS `expires_at`,`holds`.`ended_at` AS `ended_at` from `holds`;
CREATE ALGORITHM=UNDEFINED SQL SECURITY INVOKER VIEW `v1_inbox_messages` AS select `inbox_messages`.`recipient` AS `recipient`,`inbox_messages`.`id` AS `id`,`inbox_messages`.`seq` AS `seq`,`inbox_messages`.`type` AS `type`,`inbox_messages`.`sender` AS `sender`,`inbox_messages`.`body` AS `body`,`inbox_messages`.`sent_at` AS `sent_at` from `inbox_messages`;
CREATE ALGORITHM=UNDEFINED SQL SECURITY INVOKER VIEW `v1_orders` AS select `orders`.`order_id` AS `order_id`,`orders`.`sku` AS `sku`,`orders`.`user` AS `user`,`orders`.`qty` AS `qty`,`orders`.`price` AS `price`,`orders`.`qty` * `orders`.`price` AS `amount`,`orders`.`state` AS `state`,`orders`.`reserved_at` AS `reserved_at`,`orders`.`expires_at` AS `expires_at`,`orders`.`paid_at` AS `paid_at`,`orders`.`ended_at` AS `ended_at`,`orders`.`payment` AS `payment`,`orders`.`paid_fen` AS `paid_fen`,`orders`.`refunded_fen` AS `refunded_fen`,`orders`.`restocked` AS `restocked`,`orders`.`user_text` AS `user_text` from `orders`;
CREATE ALGORITHM=UNDEFINED SQL SECURITY INVOKER VIEW `v1_payments` AS select `payments`.`order_id` AS `order_id`,`payments`.`payment` AS `payment`,`payments`.`fen` AS `fen`,`payments`.`outcome` AS `outcome`,`payments`.`at` AS `at`,`payments`.`settled_fen` AS `settled_fen` from `payments`;
CREATE ALGORITHM=UNDEFINED SQL SECURITY INVOKER VIEW `v1_postings` AS select `postings`.`wallet` AS `wallet`,`postings`.`transfer` AS `transfer`,`postings`.`peer` AS `peer`,`postings`.`fen` AS `fen`,`postings`.`kind` AS `kind`,`postings`.`memo` AS `memo`,`postings`.`posted_at` AS `posted_at` from `postings`;
CREATE ALGORITHM=UNDEFINED SQL SECURITY INVOKER VIEW `v1_provider_payments` AS select `provider_payments`.`provider` AS `provider`,`provider_payments`.`payment` AS `payment`,`provider_payments`.`wallet` AS `wallet`,`provider_payments`.`order_id` AS `order_id`,`provider_payments`.`fen` AS `fen`,`provider_payments`.`received_at` AS `received_at` from `provider_payments`;
CREATE ALGORITHM=UNDEFINED SQL SECURITY INVOKER VIEW `v1_rain_totals` AS select `r`.`pool` AS `pool`,`r`.`state` AS `state`,`r`.`count` AS `count`,`r`.`amount` AS `amount`,coalesce(`s`.`granted`,0) AS `granted`,coalesce(`s`.`granted_amount`,0) AS `granted_amount`,if(`r`.`state` = 'closed',0,`r`.`count` - coalesce(`s`.`granted` + `s`.`quarantined` + `s`.`retired`,0)) AS `remaining`,if(`r`.`state` = 'closed',0,`r`.`amount` - coalesce(`s`.`granted_amount`,0)) AS `remaining_amount`,coalesce(`s`.`quarantined`,0) AS `quarantined`,coalesce(`s`.`retired`,0) AS `retired`,if(`r`.`state` = 'closed',`r`.`count` - coalesce(`s`.`granted` + `s`.`quarantined`,0),coalesce(`s`.`retired`,0)) AS `returned`,if(`r`.`state` = 'closed',`r`.`amount` - coalesce(`s`.`granted_amount`,0),0) AS `returned_amount` from ((`rains` `r` join `pools` `p` on(`p`.`family` = 'rain' and `p`.`name` = `r`.`pool`)) left join (select `slices`.`pool_key` AS `pool_key`,sum(`slices`.`granted`) AS `granted`,sum(`slices`.`granted_amount`) AS `granted_amount`,sum(`slices`.`pending`) AS `pending`,sum(`slices`.`sold`) AS `sold`,sum(`slices`.`quarantined`) AS `quarantined`,sum(`slices`.`retired`) AS `retired` from `slices` group by `slices`.`pool_key`) `s` on(`s`.`pool_key` = `p`.`key`));
CREATE ALGORITHM=UNDEFINED SQL SECURITY INVOKER VIEW `v1_rains` AS select `rains`.`pool` AS `pool`,`rains`.`kind` AS `kind`,`rains`.`count` AS `count`,`rains`.`amount` AS `amount`,`rains`.`min_amount` AS `min_amount`,`rains`.`max_amount` AS `max_amount`,`rains`.`user_limit` AS `user_limit`,`rains`.`opens_at` AS `opens_at`,`rains`.`closes_at` AS `closes_at`,`rains`.`state` AS `state`,`rains`.`durability` AS `durability`,`rains`.`slices` AS `slices`,`rains`.`regions` AS `regions`,`rains`.`commitment` AS `commitment`,`rains`.`seed` AS `seed`,`rains`.`created_at` AS `created_at`,`rains`.`created_by` AS `created_by`,`rains`.`closed_at` AS `closed_at` from `rains`;
CREATE ALGORITHM=UNDEFINED SQL SECURITY INVOKER VIEW `v1_refunds` AS select `refunds`.`order_id` AS `order_id`,`refunds`.`request` AS `request`,`refunds`.`fen` AS `fen`,`refunds`.`restocked` AS `restocked`,`refunds`.`at` AS `at`,`refunds`.`payment` AS `payment` from `refunds`;
CREATE ALGORITHM=UNDEFINED SQL SECURITY INVOKER VIEW `v1_room_events` AS select `room_events`.`room` AS `room`,`room_events`.`epoch` AS `epoch`,`room_events`.`position` AS `position`,`room_events`.`data` AS `data`,`room_events`.`published_at` AS `published_at` from `room_events`;
CREATE ALGORITHM=UNDEFINED SQL SECURITY INVOKER VIEW `v1_room_messages` AS select `room_messages`.`room` AS `room`,`room_messages`.`id` AS `id`,`room_messages`.`sender` AS `sender`,`room_messages`.`body` AS `body`,`room_messages`.`sent_at` AS `sent_at` from `room_messages`;
CREATE ALGORITHM=UNDEFINED SQL SECURITY INVOKER VIEW `v1_rooms` AS select `rooms`.`room` AS `room`,`rooms`.`state` AS `state`,`rooms`.`host` AS `host`,`rooms`.`title` AS `title`,`rooms`.`cover` AS `cover`,`rooms`.`opened_at` AS `opened_at`,`rooms`.`closed_at` AS `closed_at` from `rooms`;
CREATE ALGORITHM=UNDEFINED SQL SECURITY INVOKER VIEW `v1_stock_movements` AS select `stock_movements`.`id` AS `id`,`stock_movements`.`sku` AS `sku`,`stock_movements`.`order_id` AS `order_id`,`stock_movements`.`movement` AS `movement`,`stock_movements`.`units` AS `units`,case `stock_movements`.`movement` when 'reserved' then -`stock_movements`.`units` when 'paid_late' then -`stock_movements`.`units` when 'paid' then 0 else `stock_movements`.`units` end AS `available_change`,`stock_movements`.`at` AS `at` from `stock_movements`;
CREATE ALGORITHM=UNDEFINED SQL SECURITY INVOKER VIEW `v1_stock_totals` AS select `k`.`sku` AS `sku`,`k`.`state` AS `state`,`k`.`units` AS `units`,`k`.`price` AS `price`,coalesce(`s`.`pending`,0) AS `pending`,coalesce(`s`.`sold`,0) AS `sold`,if(`k`.`state` = 'closed',0,`k`.`units` - coalesce(`s`.`pending` + `s`.`sold` + `s`.`quarantined` + `s`.`retired`,0)) AS `available`,coalesce(`o`.`paid_fen`,0) AS `paid_fen`,coalesce(`o`.`refunded_fen`,0) AS `refunded_fen`,coalesce(`s`.`quarantined`,0) AS `quarantined`,coalesce(`s`.`retired`,0) AS `retired`,if(`k`.`state` = 'closed',`k`.`units` - coalesce(`s`.`pending` + `s`.`sold` + `s`.`quarantined`,0),coalesce(`s`.`retired`,0)) AS `returned` from (((`stock` `k` join `pools` `p` on(`p`.`family` = 'stock' and `p`.`name` = `k`.`sku`)) left join (select `slices`.`pool_key` AS `pool_key`,sum(`slices`.`granted`) AS `granted`,sum(`slices`.`granted_amount`) AS `granted_amount`,sum(`slices`.`pending`) AS `pending`,sum(`slices`.`sold`) AS `sold`,sum(`slices`.`quarantined`) AS `quarantined`,sum(`slices`.`retired`) AS `retired` from `slices` group by `slices`.`pool_key`) `s` on(`s`.`pool_key` = `p`.`key`)) left join (select `orders`.`sku` AS `sku`,sum(`orders`.`paid_fen`) AS `paid_fen`,sum(`orders`.`refunded_fen`) AS `refunded_fen` from `orders` group by `orders`.`sku`) `o` on(`o`.`sku` = `k`.`sku`));
CREATE ALGORITHM=UNDEFINED SQL SECURITY INVOKER VIEW `v1_timers` AS select `timers`.`name` AS `name`,`timers`.`cron` AS `cron`,`timers`.`zone` AS `zone`,`timers`.`data` AS `data`,`timers`.`next_at` AS `next_at`,`timers`.`last_at` AS `last_at`,`timers`.`fired` AS `fired` from `timers`;
CREATE ALGORITHM=UNDEFINED SQL SECURITY INVOKER VIEW `v1_users` AS select `a`.`user` AS `user`,sum(`a`.`claims`) AS `claims`,sum(`a`.`claimed`) AS `claimed_amount`,sum(`a`.`orders`) AS `orders`,sum(`a`.`paid`) AS `paid_fen`,sum(`a`.`refunded`) AS `refunded_fen`,`a`.`user_text` AS `user_text` from (select `claims`.`user` AS `user`,1 AS `claims`,`claims`.`amount` AS `claimed`,0 AS `orders`,0 AS `paid`,0 AS `refunded`,`claims`.`user_text` AS `user_text` from `claims` union all select `orders`.`user` AS `user`,0 AS `0`,0 AS `0`,1 AS `1`,`orders`.`paid_fen` AS `paid_fen`,`orders`.`refunded_fen` AS `refunded_fen`,`orders`.`user_text` AS `user_text` from `orders`) `a` group by `a`.`user`,`a`.`user_text`;
CREATE ALGORITHM=UNDEFINED SQL SECURITY INVOKER VIEW `v1_wallet_transit` AS select `wallet_transit`.`shard` AS `shard`,`wallet_transit`.`fen` AS `fen`,`wallet_transit`.`checksum` AS `checksum` from `wallet_transit`;
CREATE ALGORITHM=UNDEFINED SQL SECURITY INVOKER VIEW `v1_wallets` AS select `wallets`.`wallet` AS `wallet`,`wallets`.`balance` AS `balance`,`wallets`.`held` AS `held` from `wallets`;
INSERT INTO schema_migrations VALUES (1, 'tables', 0);
INSERT INTO schema_migrations VALUES (2, 'views', 0);
INSERT INTO schema_migrations VALUES (3, '+request hashes', 0);
INSERT INTO schema_migrations VALUES (4, '+order requests', 0);
INSERT INTO schema_migrations VALUES (5, '+closed totals', 0);
INSERT INTO schema_migrations VALUES (6, '+returned totals', 0);
INSERT INTO schema_migrations VALUES (7, '+text users', 0);
INSERT INTO schema_migrations VALUES (8, '+settlements', 0);
INSERT INTO schema_migrations VALUES (9, '+log entries', 0);
INSERT INTO schema_migrations VALUES (10, '+timers', 0);
INSERT INTO schema_migrations VALUES (11, '+rooms, room_events, room_messages, inbox_messages, follows, ', 0);
INSERT INTO schema_migrations VALUES (12, '+wallets, postings, holds, gifts, provider_payments, wallet_t', 0);
INSERT INTO schema_migrations VALUES (13, '+event_groups, event_positions, event_deliveries', 0);
INSERT INTO schema_migrations VALUES (14, '+sinks, sink_positions, sink_retries', 0);
