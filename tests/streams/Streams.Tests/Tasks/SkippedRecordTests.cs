namespace Milena.Streams.Tests.Tasks;

/// <summary>A buffered record may fail when it is emitted. The record that triggers this is not the cause.</summary>
public sealed class SkippedRecordTests
{
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    /// <summary>Topologies that buffer a record and emit it later.</summary>
    private static readonly Dictionary<string, Func<StreamsBuilder, KStream<string, string>>> BufferingTopologies = new()
    {
        ["closed windows"] = b =>
            b.Stream<string, string>("in")
                .GroupByKey()
                .WindowedBy(TimeWindows.Tumbling(Second, TimeSpan.Zero), EmitStrategy.OnWindowClose)
            .Reduce((_, value) => value).ToStream().SelectKey((key, _) => key.Key),
        ["closed sessions"] = b =>
            b.Stream<string, string>("in")
                .GroupByKey()
                .WindowedBy(new SessionWindows(Second / 2, TimeSpan.Zero), EmitStrategy.OnWindowClose)
            .Reduce((_, value) => value).ToStream().SelectKey((key, _) => key.Key),
        ["suppressed changes"] = b =>
            b.Table<string, string>("in").Suppress(Suppressed.UntilTimeLimit(Second / 2)).ToStream(),
        ["records without a partner"] = b =>
            b.Stream<string, string>("in")
                .LeftJoin(
                    b.Stream<string, string>("none"), (value, _) => value, JoinWindows.Of(Second / 2, TimeSpan.Zero)),
        ["records that wait for a table"] = b => b.Stream<string, string>("in")
            .LeftJoin(
                b.Table<string, string>(
                    "none", store: new Materialized<string, string> { Name = "table", History = 10 * Second }),
                (value, _) => value,
                grace: Second / 2),
    };

    public static TheoryData<string> Names => [.. BufferingTopologies.Keys];

    [Theory]
    [MemberData(nameof(Names))]
    public void Skipping_a_failed_buffered_record_does_not_drop_other_records(string waiting)
    {
        var builder = new StreamsBuilder();
        BufferingTopologies[waiting](builder).MapValues(RejectBadValue).To("out");
        var failed = new List<string>();
        using var task = new TestTask(
            builder.Build(),
            new ErrorHandling(
                _ => ErrorResponse.Fail, _ => ErrorResponse.Continue, record => failed.Add(record.Error.Message)));
        task.Task.Open();
        string[] values = ["first", "bad", "second", "third", "fourth", "last"];
        for (var i = 0; i < values.Length; i++)
        {
            task.Add("in", $"k{i}", values[i], 10_000 + (i * 2000));
        }

        task.Run();
        Assert.Equal(["first", "second", "third", "fourth"], task.Sent.Select(record => record.Value));
        Assert.Equal(["It is bad."], failed);
    }

    private static string RejectBadValue(string value)
    {
        if (value == "bad")
        {
            throw new FormatException("It is bad.");
        }

        return value;
    }
}
