record 23 BeginTransactionRecord 0 flexible 0+
  Name string 0+ null 0+ tag 0 0+ = null                      # what the transaction is for, null where it is not said
