record 24 EndTransactionRecord 0 flexible 0+
