namespace Milena.Data.Integration.Tests.RoundTrips;

[Trait("Set", "Full")]
public sealed class ValueRoundTripTests(TestNode node) : IClassFixture<TestNode>
{
    public static TheoryData<string> Types { get; } = [.. Samples.Shapes.Keys];

    [Theory]
    [MemberData(nameof(Types))]
    public async Task Values_round_trip_between_all_APIs_in_all_formats_or_fail_with_an_error_that_names_them(
        string type)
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
