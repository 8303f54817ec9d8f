using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using Milena.Http;
using Milena.Security;
using Milena.Sql.Execution;

namespace Milena.Sql.Server.Running;

/// <summary>
/// The topics that one SELECT or PRINT reads. Its client gets results only as long as the user may read them all.
/// </summary>
/// <param name="granted">Topics that <see cref="UserPermissions"/> has already allowed for this statement.</param>
internal sealed class ReadAccess(UserPermissions rights, params IEnumerable<string> granted)
{
    private ImmutableArray<string> _topics = [.. granted.Distinct()];

    /// <summary>
    /// Adds a source while a pull query is planned. It asks once for each topic, because each decision is audited.
    /// </summary>
    /// <exception cref="RejectedException">The user may not read it.</exception>
    public void Require(Source source)
    {
        if (!_topics.Contains(source.Topic))
        {
            rights.Require(Operation.Read, source);
            _topics = _topics.Add(source.Topic);
        }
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
    /// The same results, each checked after it was computed: computing may wait for records that come after a denial.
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
    /// Also checks at the end of the results and after an error: both reveal facts about the records.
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
