namespace Milena.Repository.Tests.Outputs;

public sealed class OutputMaskTests
{
    [Theory]
    [InlineData("checked  2026-12-31 19:28:03Z", "checked  2027-01-01 09:00:59Z")]
    [InlineData("valid until 2028-12-31.", "valid until 2029-01-01.")]
    [InlineData("in orders.set-aside-20261231-195024.", "in orders.set-aside-20270101-000001.")]
    [InlineData("for 5 s.", "for 12.5 s.")]
    [InlineData("size  980 B", "size  1.5 KiB")]
    [InlineData("free  43.2 GiB", "free  1.8 TiB")]
    [InlineData("e73bc321-da53-6b1f-17a9-0137b4a059ae", "7286d89a-eda3-8865-3ccc-cb9d9f243447")]
    [InlineData("cluster     WX1HcfXcOrnmq4OfIeVrHQ", "cluster  -_1HcfXcOrnmq4OfIeVr_-")]
    [InlineData("ID CSAS_HEAVY_CRATES_1", "ID CSAS_HEAVY_CRATES_17")]
    [InlineData("the metadata up to offset 32, of", "the metadata up to offset 104, of")]
    [InlineData("at position 141 of", "at position 202 of")]
    [InlineData("at 127.0.0.1:9092", "at 127.0.0.1:21007")]
    [InlineData("/home/you/secured/ca.pem is new", "/private/home/you/secured/ca.pem is new")]
    [InlineData("checked at 2026-12-31\n19:28:03Z\n", "checked at 2026-12-31 19:28:03Z\r\n")]
    [InlineData("TOPIC  END\na        1\nb       20", "TOPIC    END\nb         20\na          1")]
    [InlineData("PARTITION  LEADER\n        0       1", "PARTITION  LEADER\n        0       3")]
    [InlineData("COPIED  SECONDS AGO  ERROR\ngroups  0.5  -", "COPIED  SECONDS AGO  ERROR\ngroups  12  -")]
    public void What_varies_between_runs_is_masked(string first, string second) =>
        Assert.Equal(OutputMask.Apply(first), OutputMask.Apply(second));

    [Theory]
    [InlineData("Restored 1000 records", "Restored 999 records")]
    [InlineData("at offsets 5 to 7", "at offsets 5 to 9")]
    [InlineData("health  in sync", "health  behind")]
    [InlineData("is in 2 segments", "is in 3 segments")]
    [InlineData("/home/you/ca.pem is new", "/home/you/node-1.pem is new")]
    [InlineData("ID CSAS_HEAVY_1", "ID CSAS_LIGHT_1")]
    [InlineData("Created a.\nCreated b.", "Created b.\nCreated a.")]
    [InlineData("Created a.", "Created a.\nmilena: a warning")]
    [InlineData("TOPIC  END\na        1\nb        2", "TOPIC  END\na        2\nb        1")]
    [InlineData("TOPIC  END\na        1", "TOPIC  LAG\na        1")]
    [InlineData("PARTITION  LEADER\n        0       1", "PARTITION  LEADER\n        0       -")]
    [InlineData("TOPIC  LEADER\na  1\n\nvoters  1", "TOPIC  LEADER\na  1\n\nvoters  2")]
    public void What_the_reader_checks_is_kept(string first, string second) =>
        Assert.NotEqual(OutputMask.Apply(first), OutputMask.Apply(second));
}
