record 12 FeatureLevelRecord 0 flexible 0+
  Name string 0+                                              # the feature
  FeatureLevel int16 0+                                       # its level, 0 where it is switched off
