namespace Milena.Operations.Tests.Mirrors.Failover;

/// <summary>Generates a random plan that follows the documented failover procedures. No I/O.</summary>
/// <remarks>Each plan uses only a few applications, so that their steps interact often.</remarks>
internal sealed class PlanGenerator
{
    private const int MaxTransitions = 5;

    private readonly Random _random;
    private readonly List<Step> _steps = [];
    private readonly string[] _applications;
    private readonly string[] _inputs;
    private bool _isSourceKafka;
    private bool _canFailBack;
    private Phase _phase = Phase.Following;

    private PlanGenerator(int seed, bool isSourceKafka)
    {
        _random = new Random(seed);
        _isSourceKafka = isSourceKafka;

        // Skip the schema application on Kafka: all seeds share that cluster, which has only one schemas topic.
        string[] available = [.. Names.Services.Where(name => name != Names.Schemas || !isSourceKafka)];
        var services = OneIn(2) ? [] : PickSeveral(available, _random.Next(1, 3));
        _applications = [.. PickSeveral(Names.Clients, _random.Next(1, services.Length == 0 ? 4 : 2)), .. services];
        _inputs = [.. _applications.Select(Names.InputOf).Distinct()];
    }

    private enum Phase
    {
        Following,
        Switched,
        Returning,
        Stopped,
    }

    public static Plan Generate(int seed, bool isSourceKafka) => new PlanGenerator(seed, isSourceKafka).Generate();

    private Plan Generate()
    {
        for (var left = _random.Next(1, MaxTransitions + 1); left > 0; left--)
        {
            AddWork(_random.Next(2, 7));
            AddTransition();
        }

        AddWork(_random.Next(1, 5));
        return new Plan(_applications, _steps);
    }

    private void AddTransition()
    {
        switch (_phase)
        {
            case Phase.Following when OneIn(2):
                Add("Switch");
                _phase = Phase.Switched;
                _canFailBack = true;
                break;
            case Phase.Following:
                AddForcedSwitch();
                _phase = Phase.Switched;
                _canFailBack = false;
                break;
            case Phase.Switched when _canFailBack && !OneIn(5):
                Add("Back");
                _phase = Phase.Returning;
                break;
            case Phase.Returning when !_applications.Intersect(Names.Services).Any() && !OneIn(3):
                Add("Finish");
                _phase = Phase.Following;
                break;
            case Phase.Returning:
                Add("Sync", "Force");
                _phase = Phase.Switched;
                _canFailBack = false;
                break;
            case Phase.Switched:
                Add("Stop");
                _phase = Phase.Stopped;
                break;
            default:
                Add("Mirror");
                _phase = Phase.Following;
                _isSourceKafka = false;
                break;
        }
    }

    /// <summary>Adds a forced cutover, usually after letting the applications get ahead of the mirror.</summary>
    private void AddForcedSwitch()
    {
        if (!OneIn(4))
        {
            AddLag();
            Add(
            [
                .. _inputs.Select(topic => DrawWriteStep(PickProducer(), topic)),
                .. _applications.Select(application => $"Run {application}"),
            ]);
            AddWork(_random.Next(3));
        }

        if (!OneIn(3))
        {
            Add("Sync");
        }

        if (!OneIn(4))
        {
            Add("LoseSource");
            AddOneIn(2, _applications.Contains(Names.Share), "Join");
            AddOneIn(4, _applications.Contains(Names.Group), $"Move {Names.Group}");
            AddOneIn(6, isAllowed: true, "Kill target");
        }

        Add("Force");
    }

    private void AddWork(int steps)
    {
        for (var end = _steps.Count + steps; _steps.Count < end;)
        {
            switch (_random.Next(20))
            {
                case < 6:
                    Add(DrawWriteStep(PickProducer(), PickOne(_inputs)));
                    break;
                case < 10:
                    Add($"Run {PickOne(_applications)}");
                    break;
                case 10:
                    Add($"{PickOne(["Commit", "Abort"])} {PickOne(Names.TransactionalProducers)}");
                    break;
                case 11:
                    Add($"Renew {PickOne([.. Names.IdempotentProducers, .. Names.TransactionalProducers])}");
                    break;
                case 12 when _phase != Phase.Stopped:
                    Add("Sync");
                    break;
                case 13 when _phase == Phase.Following:
                    AddLag();
                    AddOneIn(3, isAllowed: true, "Heal");
                    break;
                case 14 when _phase == Phase.Following
                    && _applications.Intersect([Names.Group, Names.Share]).ToArray() is [_, ..] movable:
                    Add($"Move {PickOne(movable)}");
                    break;
                // Partitions cannot be added during failback, or to the input of a stateful query, whose tasks are
                // fixed when it starts.
                case 15 when _phase != Phase.Returning && !_applications.Contains(Names.Count):
                    Add($"AddPartition {PickOne(_inputs)}");
                    break;
                case 16:
                    AddRestart();
                    break;
                case 17:
                    AddOverlappingTransactions();
                    break;
                case 18 when _inputs.Contains(Names.Stock):
                    Add("Compact");
                    break;
                case 19 when _inputs.Contains(Names.Repartition):
                    AddPurge();
                    break;
            }
        }
    }

    private void AddLag()
    {
        string[] topics = [.. _inputs, .. _applications.Select(Names.OutputOf).OfType<string>()];
        Add([.. PickSeveral(topics, _random.Next(1, 3)).Select(topic => $"Lag {topic} {PickOne([0, 0, 1, 3])}")]);
    }

    /// <summary>
    /// Adds a kill or restart. It never targets Kafka, which all seeds share. It also spares the source during a
    /// failback, because a crash there can make the failback impossible.
    /// </summary>
    private void AddRestart()
    {
        var isSource = _phase == Phase.Following && !_isSourceKafka && OneIn(3);
        Add($"{PickOne(["Kill", "Restart"])} {(isSource ? "source" : "target")}");
    }

    /// <summary>
    /// Adds two transactions. The second stays open, which hides the end of the first from read_committed consumers.
    /// </summary>
    private void AddOverlappingTransactions()
    {
        var topic = _inputs.Contains(Names.Stock) ? Names.Stock : PickOne(_inputs);
        var first = Names.TransactionalProducers[0];
        var second = Names.TransactionalProducers[1];
        Add(DrawWriteStep(first, topic), DrawWriteStep(second, topic), $"{PickOne(["Commit", "Abort", "Abort"])} {first}");
        AddOneIn(1, _phase != Phase.Stopped, "Sync");
        AddOneIn(1, topic == Names.Stock, "Compact");
        if (OneIn(2))
        {
            AddRestart();
        }
    }

    /// <summary>Deleting records that the source lacks makes a failback impossible.</summary>
    private void AddPurge()
    {
        AddOneIn(2, _phase == Phase.Following, $"Lag {Names.Repartition} 0");
        Add(DrawWriteStep(Names.Plain, Names.Repartition));
        AddOneIn(1, _phase == Phase.Returning, "Sync");
        Add("Purge");
        _canFailBack &= _phase != Phase.Switched;
    }

    private string DrawWriteStep(string producer, string topic) =>
        $"Write {producer} {topic} {PickOne([1, 2, 5, 12, 40])}";

    private string PickProducer() =>
        PickOne(
            [Names.Plain, .. Names.IdempotentProducers, .. Names.IdempotentProducers, .. Names.TransactionalProducers]);

    private void Add(params string[] steps) => _steps.AddRange(steps.Select(Step.Parse));

    /// <summary>Adds the step, if it is allowed, with a probability of 1 in <paramref name="cases"/>.</summary>
    private void AddOneIn(int cases, bool isAllowed, string step)
    {
        if (isAllowed && OneIn(cases))
        {
            Add(step);
        }
    }

    private bool OneIn(int cases) => _random.Next(cases) == 0;

    private T PickOne<T>(T[] choices) => choices[_random.Next(choices.Length)];

    private string[] PickSeveral(string[] choices, int count) => [.. choices.OrderBy(_ => _random.Next()).Take(count)];
}
