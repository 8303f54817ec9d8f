record 14 ClientQuotaRecord 0 flexible 0+
  Entity []EntityData 0+                                      # the parts that make up the entity, such as a user and a client id
    EntityType string 0+                                      # what the quota is for: user, client-id or ip
    EntityName string 0+ null 0+                              # its name, null for the default entity
  Key string 0+                                               # the quota, such as producer_byte_rate
  Value float64 0+                                            # the quota, in the unit of its key
  Remove bool 0+                                              # whether the quota is removed, its value being of no account
