api 32 DescribeConfigs 1-4 flexible 4+

request
  Resources []DescribeConfigsResource 0+                      # one entry a resource
    ResourceType int8 0+  # what the settings belong to: 2 a topic, 4 a broker, 8 its loggers, 16 client metrics, 32 a group
    ResourceName string 0+                                    # its name; a broker's is its id, empty for all brokers
    ConfigurationKeys []string 0+ null 0+                     # the settings wanted, null for all
  IncludeSynonyms bool 1+ = false                             # whether to list every layer that has a value for the setting
  IncludeDocumentation bool 3+ = false                        # whether to send each setting's description

response
  ThrottleTimeMs int32 0+                                     # how long the client is to wait before its next request, in ms, because of a quota
  Results []DescribeConfigsResult 0+                          # one entry a thing asked for
    ErrorCode error 0+                                        # what went wrong, 0 for nothing
    ErrorMessage string 0+ null 0+                            # the same in words, null where the code says it all
    ResourceType int8 0+  # what the settings belong to: 2 a topic, 4 a broker, 8 its loggers, 16 client metrics, 32 a group
    ResourceName string 0+                                    # its name; a broker's is its id, empty for all brokers
    Configs []DescribeConfigsResourceResult 0+                # one entry a setting
      Name string 0+                                          # the setting
      Value string 0+ null 0+                                 # its value, null where it has none or is a secret
      ReadOnly bool 0+                                        # whether it can not be altered at run time
      ConfigSource int8 1+ = -1 ignorable                     # which layer set it
      IsSensitive bool 0+                                     # whether the value is a secret and not shown
      Synonyms []DescribeConfigsSynonym 1+ ignorable          # the layers that have a value, the one that counts first
        Name string 1+                                        # the setting
        Value string 1+ null 0+                               # its value, null where it has none or is a secret
        Source int8 1+  # the layer: 1 topic, 2 broker, 3 all brokers, 4 start of the broker, 5 built-in default, 6 broker logger, 7 client metrics, 8 group
      ConfigType int8 3+ = 0 ignorable  # the value's type: 0 unknown, 1 boolean, 2 string, 3 int, 4 short, 5 long, 6 double, 7 list, 8 class, 9 password
      Documentation string 3+ null 0+ ignorable               # the setting's description, null where it was not asked for or there is none
