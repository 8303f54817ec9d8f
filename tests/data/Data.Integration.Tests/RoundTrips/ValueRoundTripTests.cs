namespace Milena.Data.Integration.Tests.RoundTrips;

[Trait("Set", "Full")]
public sealed class ValueRoundTripTests(TestNode node) : IClassFixture<TestNode>
{
    public static TheoryData<string> Types { get; } = [.. Samples.Shapes.Keys];

    [Theory]
    [MemberData(nameof(Types))]
    public async Task In_every_format_each_way_reads_what_each_way_wrote_or_an_error_names_the_value(string type)
    {
        var (shape, seed) = Samples.Shapes[type];
        var trials = Enum.GetValues<Format>().Where(format => new Cell(shape, format, "").Exists)
            .Select(
                format =>
                    Task.Run(async () => await new Trial(node, await node.CreateAsync(shape, format)).RunAsync(seed)));
        var faults = (await Task.WhenAll(trials)).SelectMany(lines => lines).ToList();
        Assert.True(faults.Count == 0, string.Join('\n', faults));
    }
}
