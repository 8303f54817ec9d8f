namespace Milena.Broker.Tests.Simulation;

/// <summary>Delays, drops, duplicates and reorders messages. A link can be cut in one direction.</summary>
internal sealed class SimulatedNetwork(SimulatedClock clock, Random random)
{
    private readonly HashSet<(int From, int To)> _cut = [];

    public double DropProbability { get; set; }

    public double DuplicateProbability { get; set; }

    public int MaxDelayMs { get; set; } = 3;

    public void Cut(int from, int to) => _cut.Add((from, to));

    public void Heal()
    {
        _cut.Clear();
        DropProbability = 0;
        DuplicateProbability = 0;
        MaxDelayMs = 3;
    }

    public void Send(int from, int to, Action deliver)
    {
        var copies = random.NextDouble() < DuplicateProbability ? 2 : 1;
        for (var i = 0; i < copies; i++)
        {
            // Every copy takes its own time, so that a later message may overtake an earlier one.
            var delay = 1 + random.Next(MaxDelayMs);
            if (random.NextDouble() >= DropProbability)
            {
                clock.After(delay, () =>
                {
                    if (!_cut.Contains((from, to)))
                    {
                        deliver();
                    }
                });
            }
        }
    }
}
