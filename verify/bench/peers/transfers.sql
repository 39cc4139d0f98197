-- The transfer of packages/guests/token, without its event and its checks for frozen accounts.
CREATE TABLE accounts (id integer PRIMARY KEY, balance bigint NOT NULL);

CREATE PROCEDURE transfer(payer integer, payee integer, amount bigint) LANGUAGE plpgsql AS $$
BEGIN
  UPDATE accounts SET balance = balance - amount WHERE id = payer AND balance >= amount;
  IF NOT FOUND THEN
    RAISE 'account % has less than %', payer, amount;
  END IF;
  INSERT INTO accounts VALUES (payee, amount)
    ON CONFLICT (id) DO UPDATE SET balance = accounts.balance + amount;
END $$;
