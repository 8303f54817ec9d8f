api 49 AlterClientQuotas 0-1 flexible 1+

request
  Entries []EntryData 0+                                      # one entry an entity
    Entity []EntityData 0+                                    # the parts that make up the entity, such as a user and a client id
      EntityType string 0+                                    # what the quota is for: user, client-id or ip
      EntityName string 0+ null 0+                            # its name, null for the default entity
    Ops []OpData 0+                                           # what to set and to remove
      Key string 0+                                           # the quota, such as producer_byte_rate
      Value float64 0+                                        # the new quota, in the unit of its key
      Remove bool 0+                                          # whether the quota is removed, its value being of no account
  ValidateOnly bool 0+                                        # check the request, change nothing

response
  ThrottleTimeMs int32 0+                                     # how long the client is to wait before its next request, in ms, because of a quota
  Entries []EntryData 0+                                      # one entry an entity
    ErrorCode error 0+                                        # what went wrong, 0 for nothing
    ErrorMessage string 0+ null 0+                            # the same in words, null where the code says it all
    Entity []EntityData 0+                                    # the parts that make up the entity, such as a user and a client id
      EntityType string 0+                                    # what the quota is for: user, client-id or ip
      EntityName string 0+ null 0+                            # its name, null for the default entity
