record 25 AbortTransactionRecord 0 flexible 0+
  Reason string 0+ null 0+ tag 0 0+ = null                    # why, null where it is not said
