namespace Milena.Streams;

/// <summary>
/// The highest timestamp that each step of a task has seen. It is committed, so that the step detects late records even
/// after the task has moved.
/// </summary>
internal sealed class StepTimes
{
    private readonly Dictionary<string, Func<long>> _timeGettersByStep = [];
    private readonly List<(long StreamTimeMs, Dictionary<string, long> Others)> _committedTimes = [];

    /// <summary>Registers a step, so that its time is committed from now on.</summary>
    /// <param name="step">A name that is unique to the step.</param>
    /// <returns>The step's committed time; -1 for none.</returns>
    public long Restore(string step, Func<long> getCurrentTimeMs)
    {
        var name = Uri.EscapeDataString(step);
        _timeGettersByStep[name] = getCurrentTimeMs;
        return _committedTimes.Select(entry => entry.Others.GetValueOrDefault(name, entry.StreamTimeMs))
            .DefaultIfEmpty(-1)
            .Max();
    }

    /// <summary>The times of steps that differ from the task's.</summary>
    public IEnumerable<KeyValuePair<string, long>> GetTimesOtherThan(long streamTimeMs) =>
        _timeGettersByStep.Select(step => KeyValuePair.Create(step.Key, step.Value()))
            .Where(step => step.Value != streamTimeMs);

    /// <summary>Takes over what was committed with the offset of one partition.</summary>
    /// <param name="stepTimes">Steps that are not named had the time of the task.</param>
    public void AddCommittedTimes(long streamTimeMs, Dictionary<string, long> stepTimes) =>
        _committedTimes.Add((streamTimeMs, stepTimes));
}
