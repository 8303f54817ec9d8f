using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using Milena.Http;
using Milena.Platform;
using Milena.Security;
using Milena.Sql.Execution;

namespace Milena.Sql.Server.Running;

/// <summary>
/// Tracks the topics that a SELECT or PRINT reads, and stops its results as soon as the user loses read permission on
/// any of them.
/// </summary>
/// <param name="granted">Topics that <see cref="UserPermissions"/> has already allowed for this statement.</param>
internal sealed class ReadAccess(UserPermissions rights, params IEnumerable<string> granted)
{
    private const string WrappedSumWarning =
        $"A sum of integers has wrapped around, so it may be wrong. {QueryDrops.WrappedSumAdvice}";

    private ImmutableArray<string> _topics = [.. granted.Distinct()];

    public ImmutableArray<string> Topics => _topics;

    /// <summary>The streams, tables and views through which the statement reads <see cref="Topics"/>.</summary>
    public ImmutableArray<Source> Sources { get; set; } = [];

    public UserPermissions Rights => rights;

    /// <summary>
    /// Says that the rows of a view or table may be wrong or out of date. It is set before the first result, and may
    /// change while a push query runs. It also says when the statement's own sum has wrapped around.
    /// </summary>
    public string? Warning
    {
        get => HasWrappedSum() ? $"{field} {WrappedSumWarning}".TrimStart() : field;
        set;
    }

    /// <summary>Whether a sum of integers has wrapped around in the results so far.</summary>
    public Func<bool> HasWrappedSum { private get; set; } = static () => false;

    /// <summary>Joins <see cref="Warning"/> and the report of dropped records; null if there is neither.</summary>
    public string? FormatWarnings(DropReport dropped) =>
        dropped.Total == 0 ? Warning : $"{Warning} {dropped}".TrimStart();

    /// <summary>
    /// Authorizes and adds a source during planning. Each topic is checked only once, because every check is written to
    /// the audit log.
    /// </summary>
    /// <exception cref="RejectedException">The user may not read it.</exception>
    public void Require(Source source)
    {
        if (!_topics.Contains(source.Topic))
        {
            rights.Require(Operation.Read, source);
            _topics = _topics.Add(source.Topic);
        }

        Sources = Sources.Add(source);
    }

    /// <exception cref="RejectedException">The user may no longer read one of the topics.</exception>
    public void Check()
    {
        foreach (var topic in _topics)
        {
            rights.Reauthorize(Operation.Read, topic);
        }
    }

    /// <summary>
    /// Wraps the results so that access is rechecked after each one is computed. Checking beforehand is not enough,
    /// because the computation may wait for records that are written after access is revoked.
    /// </summary>
    public IAsyncEnumerable<T> Guard<T>(IAsyncEnumerable<T> results) =>
        rights.Caller is null ? results : CheckEachResultAsync(results);

    private async IAsyncEnumerable<T> CheckEachResultAsync<T>(
        IAsyncEnumerable<T> results, [EnumeratorCancellation] CancellationToken cancellation = default)
    {
        await using var items = results.GetAsyncEnumerator(cancellation);
        while (await MoveNextAndCheckAsync(items))
        {
            yield return items.Current;
        }
    }

    /// <summary>
    /// Moves to the next result and checks access. The check also runs at the end of the results and after an error,
    /// because both reveal information about the records.
    /// </summary>
    private async ValueTask<bool> MoveNextAndCheckAsync<T>(IAsyncEnumerator<T> items)
    {
        try
        {
            var hasNext = await items.MoveNextAsync();
            Check();
            return hasNext;
        }
        catch (SqlException)
        {
            Check();
            throw;
        }
    }
}
