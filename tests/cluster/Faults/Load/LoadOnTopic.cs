using Confluent.Kafka;
using Milena.Faults.Checking;
using Milena.Faults.Nodes;
using Milena.Support;

namespace Milena.Faults.Load;

/// <summary>The writers and readers of a campaign.</summary>
internal sealed class LoadOnTopic : IDisposable
{
    /// <summary>How far the reader that looks again goes back after each fault: some seconds of load.</summary>
    private const long RewindRecordCount = 1000;
    private const int FirstAcknowledgements = 20;

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(120);

    private readonly LoadSettings _settings;
    private readonly LoadWriter[] _writers;
    private readonly LoadReader _rewindingReader;
    private readonly GroupMember _member;
    private readonly List<SharingGroup> _sharingGroups;
    private readonly ShareLedger _shareLedger;
    private readonly List<LoadConsumer> _consumers;

    /// <summary>Starts all, and waits until each partition took some records.</summary>
    public LoadOnTopic(LoadSettings settings)
    {
        _settings = settings;
        _writers = [.. Enumerable.Range(0, settings.Writers).Select(_ => new LoadWriter(settings))];
        _rewindingReader = new LoadReader(settings, "the reader that looks again");
        _member = new GroupMember(settings);
        _sharingGroups = [new SharingGroup(settings, GroupProtocol.Classic)];
        _shareLedger = new ShareLedger(settings.Histories.Count);
        _consumers = [new LoadReader(settings, "the reader"), _rewindingReader, _member];
        if (settings.HasAllGroups)
        {
            _sharingGroups.Add(new SharingGroup(settings, GroupProtocol.Consumer));
            ShareGroupMember.PrepareGroupAsync(settings).GetAwaiter().GetResult();
            _consumers.AddRange(
                [new ShareGroupMember(settings, _shareLedger, 1), new ShareGroupMember(settings, _shareLedger, 2)]);
        }

        _consumers.AddRange(_sharingGroups.SelectMany(group => group.Consumers));
        _consumers.ForEach(consumer => consumer.Start());
        WaitForMore();
    }

    public LoadSettings Settings => _settings;

    public int Restarts => _writers.Sum(writer => writer.Restarts);

    public int NewEpochs => _writers.Sum(writer => writer.NewEpochs);

    /// <summary>Consumers whose clients hung.</summary>
    public int Hung => _consumers.Count(consumer => consumer.Hangs);

    /// <summary>What a group's only member committed.</summary>
    public CommitLedger Commits => _member.Ledger;

    /// <summary>How often a member of the other groups was given partitions.</summary>
    public int Assignments => _sharingGroups.Sum(group => group.Assignments);

    /// <summary>Records that the share group has accepted. To be read when all has finished.</summary>
    public int Accepted => _shareLedger.Accepted;

    /// <summary>Impossible responses to groups about their commits. To be read when all has finished.</summary>
    public IEnumerable<Violation> CommitViolations =>
        [
            .. _member.Ledger.Violations,
            .. _sharingGroups.SelectMany(group => group.Ledger.Violations),
            .. _shareLedger.Violations,
        ];

    public int Failed => _writers.Sum(writer => writer.Failed);

    /// <summary>Waits until each partition took some more records.</summary>
    public void WaitForMore()
    {
        var goals = _settings.Histories.Select(history => history.AcknowledgedCount + FirstAcknowledgements).ToList();
        Wait.Until(
            () => _settings.Histories.Zip(goals).All(pair => pair.First.AcknowledgedCount >= pair.Second),
            Timeout,
            () => $"{FirstAcknowledgements} more records of each partition are acknowledged; missing: "
                + string.Join(
                    ", ",
                    _settings.Histories.Zip(goals)
                        .Select(pair => Math.Max(0, pair.Second - pair.First.AcknowledgedCount))));
    }

    public void CheckAgain() => _rewindingReader.GoBack(RewindRecordCount);

    /// <summary>
    /// Ends the writers, then the readers when they have seen all that was acknowledged, and the group when it has
    /// committed that.
    /// </summary>
    /// <returns>What is wrong with each consumer that does not come that far.</returns>
    public IReadOnlyList<string> Finish()
    {
        Parallel.ForEach(_writers, writer => writer.Stop());
        var last = _settings.Histories.Select(history => history.LastAcknowledgedOffset).ToList();
        List<string> problems = [];
        foreach (var consumer in _consumers.ToList())
        {
            try
            {
                // After one has timed out, the others have had their time too.
                Finish(consumer, last, problems.Count == 0 ? Timeout : TimeSpan.Zero);
            }
            catch (TimeoutException e)
            {
                // The checker still has to say whether records are lost.
                problems.Add(e.Message);
            }
        }

        return problems;
    }

    public void Dispose()
    {
        Parallel.ForEach(_writers, writer => writer.Dispose());
        Parallel.ForEach(_consumers, consumer => consumer.Dispose());
    }

    private void Finish(LoadConsumer consumer, List<long> last, TimeSpan timeout)
    {
        if (consumer.Finish(last, timeout) is { } successor)
        {
            _settings.Print($"{consumer.Name} hangs in its client's library; another one goes on");
            _consumers.Add(successor);
            successor.Start();
            if (successor.Finish(last, Timeout) is not null)
            {
                throw new TimeoutException(
                    $"{consumer.Name} hangs, and so does the one that went on: that is no chance.");
            }
        }
    }
}
