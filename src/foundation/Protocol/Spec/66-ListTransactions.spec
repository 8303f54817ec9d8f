api 66 ListTransactions 0-2 flexible 0+

request
  StateFilters []string 0+                                    # states of which transactions are wanted, empty for all
  ProducerIdFilters []int64 0+                                # producer ids whose transactions are wanted, empty for all
  DurationFilter int64 1+ = -1                                # transactions open for longer than this many ms are wanted, -1 for all
  TransactionalIdPattern string 2+ null 2+ = null             # a regular expression of the transactional ids wanted, null for all

response
  ThrottleTimeMs int32 0+                                     # how long the client is to wait before its next request, in ms, because of a quota
  ErrorCode error 0+                                          # what went wrong, 0 for nothing
  UnknownStateFilters []string 0+                             # the filters that the broker does not know
  TransactionStates []TransactionState 0+                     # one entry a transaction
    TransactionalId string 0+                                 # the transactional producer
    ProducerId int64 0+                                       # the idempotent producer
    TransactionState string 0+                                # the transaction's state in words, such as Ongoing
