-- List the instructions that release 0.3.0 may have sent wrongly, with one of these reasons (see CHANGELOG.md):
--   own details, place  an agent, account or place of settlement that its firm never stated
--   fees                its fees are not listed; the settlement amount is right
--   account party       the counterparty's account stands under that party's agent
--   units               it may be of a bill or bond, and is in units; shares priced under 2 are listed too
--   100 times           a bond's price was multiplied by 100
WITH sent AS (SELECT institution, trade, reference, standing, instruction AS i
              FROM instruction WHERE standing != 'incomplete'),
stated AS MATERIALIZED (
  SELECT sender AS lei, p.value ->> '$.account.code' AS fund, p.value -> '$.settlement' AS s
  FROM said, json_tree(submission) AS p
  WHERE fault IS NULL AND p.type = 'object' AND p.value -> '$.settlement' IS NOT NULL
  UNION SELECT institution, d.value ->> 'account', json_object('place', d.value ->> 'place',
    'broker', d.value -> 'own', 'investor', d.value -> 'own')
  FROM standing_change, json_each(content, '$.details') AS d),
own AS (SELECT reference, s FROM sent JOIN stated
        ON lei = institution AND coalesce(fund, i ->> '$.account.code') = i ->> '$.account.code')
SELECT institution, trade, i ->> '$.account.code' AS fund, reference, standing, why FROM sent, (
  SELECT 'own details' AS why UNION SELECT 'place' UNION SELECT 'fees' UNION SELECT 'account party'
  UNION SELECT 'units' UNION SELECT '100 times') WHERE CASE why
  WHEN 'own details' THEN i -> 'own' IS NOT NULL AND (reference, i -> 'own') NOT IN (
    SELECT reference, coalesce(s -> (i ->> 'role'), '') FROM own JOIN sent USING (reference))
  WHEN 'place' THEN reference IN (SELECT reference FROM own JOIN sent USING (reference)
    GROUP BY reference HAVING max(substr(s ->> 'place', 1, 8) = substr(i ->> 'place', 1, 8)) = 0)
  WHEN 'fees' THEN json_array_length(i, '$.fees') > 0
  WHEN 'account party' THEN i ->> '$.other.account' IS NOT NULL
    AND substr(i ->> '$.other.agent', 1, 8) IS NOT substr(i ->> '$.counterparty.bic', 1, 8)
  WHEN 'units' THEN coalesce(i ->> '$.accrued.amount', 0) + 0 = 0 AND i ->> '$.price.value' + 0 < 2
  ELSE i ->> '$.accrued.amount' + 0 > 0 AND i ->> '$.price.value' + 0 > 2 END;
