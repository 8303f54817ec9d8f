record 1 UnregisterBrokerRecord 0 flexible 0+
  BrokerId int32 0+                                           # the broker
  BrokerEpoch int64 0+                                        # the epoch of the broker's incarnation: the metadata offset of its registration
