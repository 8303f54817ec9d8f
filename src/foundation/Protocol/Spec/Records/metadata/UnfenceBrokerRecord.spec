record 8 UnfenceBrokerRecord 0 flexible 0+
  Id int32 0+                                                 # the broker
  Epoch int64 0+                                              # the broker epoch of the incarnation that is fenced no more
