record 0 TransactionLogKey 0 flexible none
  TransactionalId string 0                                    # the transactional producer
