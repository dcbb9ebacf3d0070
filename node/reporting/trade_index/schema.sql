-- An index of the store's trades: made from the store alone, and made anew where it is missing, old or damaged.
-- A trade's number is 65,536 times the ledger position where it stands, and a little: the newest has the highest.

-- How far the store was read (node.reporting.trade_index.index_update).
CREATE TABLE mark (name TEXT PRIMARY KEY, value TEXT NOT NULL) STRICT, WITHOUT ROWID;

-- Rows of the store's outcomes that are yet to be read: those after `low`, up to and with `high`.
CREATE TABLE gap (high INTEGER PRIMARY KEY, low INTEGER NOT NULL) STRICT;

-- Decisions that are not final, as they were at the last look.
CREATE TABLE unsettled (position INTEGER PRIMARY KEY, finality TEXT NOT NULL) STRICT;

CREATE TABLE relationship (
    relationship INTEGER PRIMARY KEY,
    broker TEXT NOT NULL,
    investor TEXT NOT NULL,
    UNIQUE (broker, investor)
) STRICT;

-- What trades are chosen by. Days are counted from the year 1, quantity and amount in ten-thousandths.
-- would_fail: agreed, and a detail of its settlement is wrong or missing (node.reporting.trade_index.settlement_status).
-- Terms and figures are those that the broker sees (node.pipeline.trade_view.own_terms). If the investor sees others,
-- the columns investor_* here and in `shown` have all of these; otherwise they are NULL.
CREATE TABLE trade (
    number INTEGER PRIMARY KEY,
    relationship INTEGER NOT NULL,
    trade_date INTEGER NOT NULL,
    settlement_date INTEGER NOT NULL,
    status TEXT NOT NULL,
    isin TEXT,
    japan_code TEXT,
    quantity INTEGER,
    amount INTEGER,
    would_fail INTEGER NOT NULL,
    investor_settlement_date INTEGER,
    investor_isin TEXT,
    investor_japan_code TEXT,
    investor_quantity INTEGER,
    investor_amount INTEGER
) STRICT;
CREATE INDEX trade_day ON trade (trade_date, relationship, status);
CREATE INDEX trade_would_fail ON trade (trade_date) WHERE would_fail = 1;
CREATE INDEX trade_open ON trade (trade_date) WHERE status IN ('NMAT', 'PEND', 'MISM', 'DISQ', 'CREQ');

-- What else is known of a trade. id, other: its halves. seen: the store's last outcome when it was read.
-- facts: JSON, what lists show, the price third. funds: JSON, what each fund pays, and when. words: references and codes, one in a line.
CREATE TABLE shown (
    number INTEGER PRIMARY KEY,
    id TEXT NOT NULL,
    other TEXT,
    changed INTEGER,
    seen INTEGER NOT NULL,
    facts TEXT NOT NULL,
    funds TEXT NOT NULL,
    words TEXT NOT NULL,
    investor_facts TEXT
) STRICT;
CREATE INDEX shown_price ON shown (json_extract(facts, '$[2]'));
CREATE INDEX shown_investor_price ON shown (json_extract(investor_facts, '$[2]')) WHERE investor_facts IS NOT NULL;
CREATE TABLE half (id TEXT PRIMARY KEY, trade INTEGER NOT NULL) STRICT, WITHOUT ROWID;

-- The trades that may have had a touch (node.reporting.trade_index.eventful_trades). version: random, new at each reading.
CREATE TABLE eventful (number INTEGER PRIMARY KEY, day INTEGER NOT NULL, version INTEGER NOT NULL) STRICT;
CREATE INDEX eventful_day ON eventful (day);

-- How many trades there are.
CREATE TABLE counted (
    trade_date INTEGER NOT NULL,
    relationship INTEGER NOT NULL,
    status TEXT NOT NULL,
    trades INTEGER NOT NULL,
    PRIMARY KEY (trade_date, relationship, status)
) STRICT, WITHOUT ROWID;

-- Each three letters that follow each other in `words`: what holds them all may hold a part that is looked for.
CREATE VIRTUAL TABLE letters USING fts5 (
    words, content = '', columnsize = 0, detail = none, tokenize = 'trigram case_sensitive 1'
);
-- What is written is joined with what was written before once there are 16 such parts: with fewer, ever again.
INSERT INTO letters (letters, rank) VALUES ('automerge', 16);

-- What funds pay and receive. standing: agreed, and of that what a side has instructed and what has settled for it; or
-- open, by the figures of the broker, or of the investor, or as one of them reads it where it does not know all of the
-- other's yet (node.reporting.trade_index.cash_flows).
-- unstated: of how many of the trades nobody has said an amount.
CREATE TABLE cash (
    settlement_date INTEGER NOT NULL,
    relationship INTEGER NOT NULL,
    account TEXT NOT NULL,
    currency TEXT NOT NULL,
    standing TEXT NOT NULL,
    paid TEXT NOT NULL,
    received TEXT NOT NULL,
    trades INTEGER NOT NULL,
    unstated INTEGER NOT NULL,
    PRIMARY KEY (settlement_date, relationship, account, currency, standing)
) STRICT, WITHOUT ROWID;

-- What the master data calls securities, institutions and accounts. means: an ISIN or code, a LEI, an account.
CREATE TABLE called (kind TEXT NOT NULL, name TEXT NOT NULL, means TEXT NOT NULL) STRICT;
