api 74 ListConfigResources 0-1 flexible 0+

request
  ResourceTypes []int8 1+                                     # types of which resources are wanted, as in DescribeConfigs; empty for all

response
  ThrottleTimeMs int32 0+                                     # how long the client is to wait before its next request, in ms, because of a quota
  ErrorCode error 0+                                          # what went wrong, 0 for nothing
  ConfigResources []ConfigResource 0+                         # one entry a resource that has settings
    ResourceName string 0+                                    # its name
    ResourceType int8 1+ = 16 ignorable  # what the settings belong to: 2 a topic, 4 a broker, 8 its loggers, 16 client metrics, 32 a group
