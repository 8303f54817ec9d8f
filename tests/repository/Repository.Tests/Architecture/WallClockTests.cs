using System.Globalization;
using System.Text.RegularExpressions;
using Milena.Support;

namespace Milena.Repository.Tests.Architecture;

/// <summary>
/// The wall clock can jump, so it must not be used to measure durations. <c>WallClock.table</c> lists the files that
/// may read it.
/// </summary>
public sealed partial class WallClockTests
{
    [Fact]
    public void The_wall_clock_is_read_only_for_timestamps_that_are_stored_or_exchanged()
    {
        var allowed = File.ReadLines(Checkout.InProject("Repository.Tests", "Architecture", "WallClock.table"))
            .Where(line => line.Length > 0 && !line.StartsWith('#'))
            .Select(line => line.Split(" | "))
            .ToDictionary(cells => cells[0], cells => int.Parse(cells[1], CultureInfo.InvariantCulture));

        var unlisted = (
            from project in SourceProject.All
            from file in project.Sources.Concat(
                Directory.EnumerateFiles(project.Folder, "*.razor", SearchOption.AllDirectories))
            let name = $"{project} {Path.GetFileName(file)}"
            let reads = WallClockRead().Count(File.ReadAllText(file))
            where reads > allowed.GetValueOrDefault(name)
            select $"{name} | {reads}").ToList();

        Assert.True(
            unlisted.Count == 0,
            "Measure durations with TimeProvider.GetTimestamp or MonotonicClock. "
                + $"List timestamps that are stored or exchanged in WallClock.table:\n{string.Join('\n', unlisted)}");
    }

    [Theory]
    [InlineData("time.GetUtcNow() + pause", 1)]
    [InlineData("DateTime.UtcNow - DateTimeOffset.Now", 2)]
    [InlineData("time.GetLocalNow() > Context.System.Scheduler.Now", 2)]
    [InlineData("time.GetElapsedTime(began) > _clock.Now - start", 0)]
    public void The_pattern_matches_each_way_of_reading_the_wall_clock(string code, int reads) =>
        Assert.Equal(reads, WallClockRead().Count(code));

    [GeneratedRegex(@"\b(GetUtcNow|GetLocalNow|UtcNow|(DateTime|DateTimeOffset|Scheduler)\.Now)\b")]
    private static partial Regex WallClockRead();
}
