record 4 ConfigRecord 0 flexible 0+
  ResourceType int8 0+                                        # what the settings belong to: 2 a topic, 4 a broker, 16 client metrics, 32 a group
  ResourceName string 0+                                      # its name, empty for all brokers
  Name string 0+                                              # the setting
  Value string 0+ null 0+                                     # its value, null where the setting is removed
