namespace Milena.Streams;

/// <summary>The latest time that each step of a task has seen. By it the step knows which records are late, also after the task has moved.</summary>
internal sealed class StepTimes
{
    private readonly Dictionary<string, Func<long>> _now = [];
    private readonly List<(long StreamTimeMs, Dictionary<string, long> Others)> _before = [];

    /// <summary>Has the time of a step kept from now on.</summary>
    /// <param name="step">A name that is the step's alone.</param>
    /// <returns>The time that it had reached; -1 for none.</returns>
    public long GoOn(string step, Func<long> now)
    {
        var name = Uri.EscapeDataString(step);
        _now[name] = now;
        return _before.Select(one => one.Others.GetValueOrDefault(name, one.StreamTimeMs)).DefaultIfEmpty(-1).Max();
    }

    /// <summary>The times of steps that differ from the task's.</summary>
    public IEnumerable<KeyValuePair<string, long>> Besides(long streamTimeMs) => _now.Select(step => KeyValuePair.Create(step.Key, step.Value())).Where(step => step.Value != streamTimeMs);

    /// <summary>Takes over what was committed with the offset of one partition.</summary>
    /// <param name="others">Steps that are not named had the time of the task.</param>
    public void Take(long streamTimeMs, Dictionary<string, long> others) => _before.Add((streamTimeMs, others));
}
