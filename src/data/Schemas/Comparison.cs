using System.Runtime.CompilerServices;

namespace Milena.Schemas;

/// <summary>
/// Compares the types of two schemas, which may be recursive, and collects the reasons why one cannot read the data of
/// the other.
/// </summary>
/// <typeparam name="T">A type within a schema, compared by reference.</typeparam>
internal abstract class Comparison<T>(string root) where T : class
{
    /// <summary>
    /// The number of steps after which the schemas count as too large to compare: about a second of work.
    /// </summary>
    private const int MaxSteps = 500_000;

    private const int MaxProblems = 1_000;

    // Whether each pair is readable. A pair that is still being compared counts as readable, so that the comparison of
    // recursive types ends.
    private readonly Dictionary<(T Reader, T Writer), bool> _results = [];

    // The readable pairs in the order in which they were found. A result may depend on a pair that was assumed readable
    // and then fails. So when a pair fails, all pairs that were found since its comparison began are forgotten.
    private readonly List<(T Reader, T Writer)> _assumedReadable = [];
    private readonly HashSet<(T Reader, T Writer)> _reported = [];
    private readonly List<string> _problems = [];
    private readonly List<string> _path = [];
    private int _silentDepth;
    private long _steps;

    protected string Path => root + string.Join('/', _path);

    public IReadOnlyList<string> FindProblems(T reader, T writer)
    {
        try
        {
            CheckReadable(reader, writer);
            return _problems;
        }
        catch (InsufficientExecutionStackException)
        {
            return ["The schemas are nested too deeply to be compared."];
        }
        catch (TimeoutException)
        {
            return ["The schemas are too large to be compared."];
        }
    }

    /// <summary>
    /// Compares the parts of two types, and calls <see cref="ReportProblem"/> for what is unreadable.
    /// </summary>
    protected abstract bool Compare(T reader, T writer);

    /// <summary>
    /// The cost of comparing this pair without its parts, such as the number of names that are compared one by one.
    /// </summary>
    protected abstract int StepsOf(T reader, T writer);

    protected bool CheckReadable(T reader, T writer)
    {
        _steps += 1L + StepsOf(reader, writer);
        if (_steps > MaxSteps)
        {
            throw new TimeoutException();
        }

        var pair = (reader, writer);
        if (_results.TryGetValue(pair, out var isReadable))
        {
            // A pair that has only failed silently is compared again, so that its problems are reported.
            var needsReport = !isReadable && _silentDepth == 0 && !_reported.Contains(pair);
            if (!needsReport)
            {
                return isReadable;
            }
        }

        RuntimeHelpers.EnsureSufficientExecutionStack();
        if (_silentDepth == 0)
        {
            _reported.Add(pair);
        }

        var earlierAssumptions = _assumedReadable.Count;
        _assumedReadable.Add(pair);
        _results[pair] = true;
        if (Compare(reader, writer))
        {
            return true;
        }

        foreach (var assumed in _assumedReadable.Skip(earlierAssumptions))
        {
            _results.Remove(assumed);
        }

        _assumedReadable.RemoveRange(earlierAssumptions, _assumedReadable.Count - earlierAssumptions);
        _results[pair] = false;
        return false;
    }

    /// <summary>Tries one of several alternatives. A failure is not reported as a problem.</summary>
    protected bool CheckSilently(Func<bool> compare)
    {
        _silentDepth++;
        var result = compare();
        _silentDepth--;
        return result;
    }

    protected bool CheckAtPath(string step, Func<bool> compare)
    {
        _path.Add(step);
        var result = compare();
        _path.RemoveAt(_path.Count - 1);
        return result;
    }

    /// <summary>Compares all items even after one failed, so that every problem is named at once.</summary>
    protected static bool CheckAll<TItem>(IEnumerable<TItem> items, Func<TItem, int, bool> compare)
    {
        var allPassed = true;
        foreach (var (index, item) in items.Index())
        {
            allPassed &= compare(item, index);
        }

        return allPassed;
    }

    /// <returns>Always false, as the result of the failed comparison.</returns>
    protected bool ReportProblem(Func<string, string> describe)
    {
        if (_silentDepth == 0 && _problems.Count < MaxProblems)
        {
            _problems.Add(describe(Path));
        }

        return false;
    }
}
