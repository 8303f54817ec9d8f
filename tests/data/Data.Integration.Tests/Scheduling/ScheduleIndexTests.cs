using System.Buffers.Binary;
using System.Text;
using Milena.Scheduler;
using Milena.Support;

namespace Milena.Data.Integration.Tests.Scheduling;

public sealed class ScheduleIndexTests : IDisposable
{
    private const long StartMs = 1_800_000_000_000;

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("milena-schedule-index-");
    private readonly ScheduleIndex _index;

    public ScheduleIndexTests() => _index = new ScheduleIndex(FilePath);

    private string FilePath => Path.Combine(_folder.FullName, "index.db");

    public static TheoryData<int> Seeds() => new(TestProfile.Seeds(usual: 1, nightly: 30));

    public void Dispose()
    {
        _index.Dispose();
        _folder.Delete(recursive: true);
    }

    [Theory]
    [MemberData(nameof(Seeds))]
    public void The_index_agrees_with_a_model_and_a_scrub_between_its_changes_finds_no_damage(int seed)
    {
        const int Keys = 5000;
        var random = new Random(seed);
        var model = new Dictionary<int, (Schedule Schedule, long RetryMs)>();
        var offset = 0L;
        var scrubs = 0;
        for (var round = 0; round < 60; round++)
        {
            // The first round is a load with more long keys than the index keeps in memory.
            for (var fetch = round == 0 ? 100 : random.Next(3); fetch > 0; fetch--)
            {
                _index.Add([.. Enumerable.Range(0, random.Next(300)).Select(_ => MakeRandomChange(random.Next(Keys)))]);
            }

            _index.Merge();
            var nowMs = StartMs + random.Next(100);
            var due = _index.ReadDue(nowMs, maxCount: 50);
            var retries = _index.ReadRetries(nowMs, maxCount: 50);
            var ordered = model.Values.OrderBy(entry => (entry.RetryMs, entry.Schedule.DueMs, entry.Schedule.Offset))
                .ToList();
            AssertFirst(ordered.Where(entry => entry.RetryMs == 0 && entry.Schedule.DueMs <= nowMs), due);
            AssertFirst(ordered.Where(entry => entry.RetryMs > 0 && entry.RetryMs <= nowMs), retries);
            Assert.Equal(
                ordered.Min(entry => entry.RetryMs > 0 ? entry.RetryMs : entry.Schedule.DueMs),
                _index.FindNextDeliveryMs());
            var overdue = ordered.Count(entry => entry.RetryMs > 0 || entry.Schedule.DueMs < nowMs);
            var postponed = ordered.Count(entry => entry.RetryMs > 0);
            Assert.Equal(
                (model.Count, overdue, postponed, ordered.Min(entry => entry.Schedule.DueMs)), _index.Count(nowMs));

            foreach (var schedule in due.Concat(retries).Where(_ => random.Next(4) == 0))
            {
                Assert.True(_index.Contains(schedule));
                var number = BinaryPrimitives.ReadInt32LittleEndian(schedule.Key);
                var retryMs = schedule.DueMs + random.Next(20);
                model[number] = (schedule, retryMs);
                if (random.Next(2) == 0)
                {
                    _index.Add([MakeRandomChange(number)]);
                    _index.Merge();
                    Assert.False(_index.Contains(schedule));
                }

                _index.Postpone([(schedule, retryMs)]);
            }

            scrubs += _index.Scrub(random.Next(1, Keys / 2)) ? 1 : 0;
        }

        Assert.True(scrubs > 1);

        (byte[], Schedule?) MakeRandomChange(int number)
        {
            var key = new byte[1000];
            BinaryPrimitives.WriteInt32LittleEndian(key, number);
            model.Remove(number);
            if (random.Next(4) == 0)
            {
                return (key, null);
            }

            model[number] = (new Schedule(
                offset++, key, StartMs + random.Next(100), new byte[random.Next(3)], [new($"{offset}", null)]),
                0);
            return (key, model[number].Schedule);
        }

        static void AssertFirst(IEnumerable<(Schedule Schedule, long)> expected, List<Schedule> actual) =>
            Assert.Equal(expected.Take(50).Select(entry => Describe(entry.Schedule)), actual.Select(Describe));

        static string Describe(Schedule schedule) =>
            $"{schedule.Offset} {Convert.ToHexString(schedule.Key, 0, 4)} {schedule.DueMs} {schedule.Value.Length} {schedule.Headers.Single().Key}";
    }

    [Fact]
    public void A_retry_is_read_when_its_clock_is_behind_the_due_time()
    {
        const long RetryMs = StartMs - 1000;
        var schedule = new Schedule(7, [1], StartMs, [2], []);
        _index.Add([(schedule.Key, schedule)]);
        _index.Merge();
        _index.Postpone([(schedule, RetryMs)]);

        Assert.Equal(7, Assert.Single(_index.ReadRetries(RetryMs, maxCount: 10)).Offset);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_scrub_finds_damage_that_hides_a_due_schedule(bool removesRow)
    {
        _index.Add([ChangeOf(offset: 0, valueBytes: 1)]);
        _index.Merge();
        Assert.True(_index.Scrub(maxRows: 10));

        // Twice the size of the index's cache, so that it must read its file.
        _index.Add(Enumerable.Range(1, 40).Select(offset => ChangeOf(offset, valueBytes: 200_000)));
        using (var file = File.OpenHandle(FilePath, FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite))
        {
            // The second page is the first table's. Its fifth byte is the number of its rows, and it ends with the due
            // time.
            var page = new byte[8192];
            Assert.Equal(page.Length, RandomAccess.Read(file, page, page.Length));
            page[removesRow ? 4 : page.Length - 1] ^= 1;
            RandomAccess.Write(file, page, page.Length);
        }

        Assert.Empty(_index.ReadDue(StartMs, maxCount: 10));
        Assert.Contains(
            "is damaged",
            Assert.Throws<IOException>(() => _index.Scrub(maxRows: 10)).Message,
            StringComparison.Ordinal);

        static (byte[], Schedule?) ChangeOf(int offset, int valueBytes)
        {
            var key = Encoding.UTF8.GetBytes($"key-{offset}");
            return (key, new Schedule(offset, key, StartMs, new byte[valueBytes], []));
        }
    }
}
