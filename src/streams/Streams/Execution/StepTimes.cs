namespace Milena.Streams;

/// <summary>
/// The highest timestamp that each step of a task has seen. It is committed, so that the step detects late records even
/// after the task has moved.
/// </summary>
internal sealed class StepTimes
{
    private readonly Dictionary<string, Func<long>> _timeGettersByStep = [];
    private readonly List<(long StreamTimeMs, Dictionary<string, long> TimesByStep)> _committedTimes = [];

    /// <summary>Registers a step, so that its time is committed from now on.</summary>
    /// <param name="step">A name that is unique to the step.</param>
    /// <returns>The step's committed time; -1 for none.</returns>
    public long Restore(string step, Func<long> getCurrentTimeMs)
    {
        var name = Uri.EscapeDataString(step);
        _timeGettersByStep[name] = getCurrentTimeMs;
        return _committedTimes.Select(entry => entry.TimesByStep.GetValueOrDefault(name, entry.StreamTimeMs))
            .DefaultIfEmpty(-1)
            .Max();
    }

    /// <summary>Returns the step times that differ from the task's stream time.</summary>
    public IEnumerable<KeyValuePair<string, long>> GetTimesOtherThan(long streamTimeMs) =>
        _timeGettersByStep.Select(step => KeyValuePair.Create(step.Key, step.Value()))
            .Where(step => step.Value != streamTimeMs);

    /// <summary>Adds the times that were committed with the offset of one partition.</summary>
    /// <param name="stepTimes">The time of each step. A missing step was at the task's stream time.</param>
    public void AddCommittedTimes(long streamTimeMs, Dictionary<string, long> stepTimes) =>
        _committedTimes.Add((streamTimeMs, stepTimes));
}
