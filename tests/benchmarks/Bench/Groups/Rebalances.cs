using System.Diagnostics;
using System.Globalization;
using System.Text.Json;
using Confluent.Kafka;

namespace Milena.Bench.Groups;

/// <summary>
/// Measures how long a consumer group takes to reach a balanced assignment: after all members join at once, after one
/// more joins, and after one leaves.
/// </summary>
internal sealed class Rebalances(BenchOptions options, Broker broker, CancellationToken stop)
{
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(5);

    public async Task RunAsync(TextWriter output)
    {
        if (!options.Json)
        {
            output.WriteLine($"{options.Bootstrap}; seconds until all members have equal parts");
            output.WriteLine("members  parts   all join   one more joins   one leaves");
        }

        foreach (var partitions in options.Partitions)
        {
            await broker.WithTopicAsync(partitions, async topic =>
            {
                var (join, more, leave) = await MeasureAsync(topic, partitions);
                output.WriteLine(options.Json
                    ? JsonSerializer.Serialize(
                        new
                        {
                            bootstrap = options.Bootstrap,
                            members = options.Members,
                            partitions,
                            joinSeconds = join,
                            oneMoreSeconds = more,
                            oneLeavesSeconds = leave
                        })
                    : string.Create(
                        CultureInfo.InvariantCulture,
                        $"{options.Members,7}{partitions,7}{join,11:0.00}{more,17:0.00}{leave,13:0.00}"));
            });
        }
    }

    private async Task<(double Join, double More, double Leave)> MeasureAsync(string topic, int partitions)
    {
        var shares = new Shares(partitions);
        var group = $"bench-{Guid.NewGuid():N}";
        var members = new List<Member>();
        try
        {
            async Task<double> TimeRebalanceAsync(Action change)
            {
                var watch = Stopwatch.StartNew();
                change();
                await shares.WaitUntilBalancedAsync(members.Count).WaitAsync(Timeout, stop);
                return watch.Elapsed.TotalSeconds;
            }

            void Add() => members.Add(new Member(options, group, topic, shares));
            var join =
                await TimeRebalanceAsync(() => Enumerable.Range(0, options.Members).ToList().ForEach(_ => Add()));
            var more = await TimeRebalanceAsync(Add);
            var leave = await TimeRebalanceAsync(() =>
            {
                members[0].Dispose();
                members.RemoveAt(0);
            });
            return (join, more, leave);
        }
        catch (TimeoutException)
        {
            throw new BenchException(
                $"The group has not come to equal parts in {Timeout.TotalMinutes:0} minutes: {shares}",
                BenchException.Failed);
        }
        finally
        {
            await Task.WhenAll(members.Select(member => Task.Run(member.Dispose, CancellationToken.None)));
            await broker.DeleteGroupAsync(group);
        }
    }

    /// <summary>How many partitions each member has.</summary>
    private sealed class Shares(int partitions)
    {
        private readonly Dictionary<object, int> _counts = [];
        private TaskCompletionSource _changed = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public void AdjustCount(object member, int delta)
        {
            lock (_counts)
            {
                _counts[member] = _counts.GetValueOrDefault(member) + delta;
                _changed.TrySetResult();
                _changed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            }
        }

        public void Remove(object member)
        {
            lock (_counts)
            {
                _counts.Remove(member);
            }
        }

        /// <summary>Waits until all partitions are assigned and the members' counts differ by at most one.</summary>
        public async Task WaitUntilBalancedAsync(int members)
        {
            while (true)
            {
                Task changed;
                lock (_counts)
                {
                    if (_counts.Count == members
                        && _counts.Values.Sum() == partitions
                        && _counts.Values.Max() - _counts.Values.Min() <= 1)
                    {
                        return;
                    }

                    changed = _changed.Task;
                }

                await changed;
            }
        }

        public override string ToString()
        {
            lock (_counts)
            {
                return string.Join(' ', _counts.Values.Order());
            }
        }
    }

    private sealed class Member : IDisposable
    {
        private readonly CancellationTokenSource _ended = new();
        private readonly Shares _shares;
        private readonly Task _reading;

        public Member(BenchOptions options, string group, string topic, Shares shares)
        {
            _shares = shares;
            _shares.AdjustCount(this, 0);
            _reading = Task.Factory.StartNew(
                () => Read(options, group, topic),
                CancellationToken.None,
                TaskCreationOptions.LongRunning,
                TaskScheduler.Default);
        }

        public void Dispose()
        {
            _ended.Cancel();
            _reading.Wait();
            _ended.Dispose();
            _shares.Remove(this);
        }

        private void Read(BenchOptions options, string group, string topic)
        {
            var config = new ConsumerConfig
            {
                GroupId = group,
                EnableAutoCommit = false,
                GroupProtocol = GroupProtocol.Consumer,
            };
            using var consumer = ClientSettings.Build(
                () => new ConsumerBuilder<Ignore, Ignore>(ClientSettings.ApplyCommonSettings(config, options))
                    .SetLogHandler((_, _) => { })
                    .SetPartitionsAssignedHandler((_, added) => _shares.AdjustCount(this, added.Count))
                    .SetPartitionsRevokedHandler((_, taken) => _shares.AdjustCount(this, -taken.Count))
                    .SetPartitionsLostHandler((_, lost) => _shares.AdjustCount(this, -lost.Count))
                    .Build());
            consumer.Subscribe(topic);
            try
            {
                while (true)
                {
                    consumer.Consume(_ended.Token);
                }
            }
            catch (OperationCanceledException)
            {
                consumer.Close();
            }
        }
    }
}
