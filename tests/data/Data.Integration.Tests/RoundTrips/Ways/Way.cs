namespace Milena.Data.Integration.Tests.RoundTrips.Ways;

/// <summary>A value on its way into a topic. The key tells the way and the sample.</summary>
internal sealed record Sent(string Key, object? Row);

/// <summary>A record in a cell's topic.</summary>
internal sealed record Stored(string Key, byte[] Bytes);

/// <summary>The error that a way gives its user in place of a value.</summary>
/// <param name="Message">Null for a record that SQL leaves out.</param>
internal sealed record Rejection(string? Message);

/// <summary>An API, tool or library that writes values to a topic or reads them from it.</summary>
internal abstract class Way(TestNode node)
{
    public virtual string Name => GetType().Name;

    /// <summary>Whether it has to read JSON as leniently as Kafka's converter does.</summary>
    public virtual bool ReadsLooseJson => true;

    protected TestNode Node => node;

    public virtual bool Writes(Cell cell) => false;

    public virtual bool Reads(Cell cell) => false;

    /// <summary>Whether a value is beyond the documented limits of this way, which may then refuse it.</summary>
    public virtual bool Lacks(Cell cell, Shape leaf, object value) => false;

    /// <summary>
    /// Whether the matrix leaves a value out for this way, because the behaviour of another program decides.
    /// </summary>
    public virtual bool Passes(Cell cell, Way writer, Shape leaf, object value) => false;

    /// <summary>A leaf as this way gives it.</summary>
    /// <exception cref="OverflowException">The notation has no place for the value.</exception>
    public virtual object Shown(Cell cell, Shape leaf, object value) => Spelling.InJson(leaf, value);

    /// <summary>A leaf as this way takes it.</summary>
    /// <exception cref="OverflowException">The notation has no place for the value.</exception>
    public virtual object Taken(Cell cell, Shape leaf, object value) => Shown(cell, leaf, value);

    /// <returns>
    /// For each row a <see cref="Rejection"/>; its bytes, if they have yet to be sent; or null, if it is in the topic.
    /// </returns>
    public virtual Task<object?[]> WriteAsync(Cell cell, IReadOnlyList<Sent> rows) =>
        Task.WhenAll(rows.Select(row => Guarded(() => WriteAsync(cell, row))));

    /// <param name="records">All records of the topic.</param>
    /// <returns>For each record a tree or a <see cref="Rejection"/>.</returns>
    public virtual async Task<object?[]> ReadAsync(Cell cell, IReadOnlyList<Stored> records) =>
        await Task.WhenAll(records.Select(record => Guarded(() => ReadAsync(cell, record.Bytes))));

    protected virtual Task<object?> WriteAsync(Cell cell, Sent row) => throw new NotSupportedException();

    protected virtual Task<object?> ReadAsync(Cell cell, byte[] bytes) => throw new NotSupportedException();

    /// <summary>Whether an exception is the one by which this way refuses data.</summary>
    protected virtual bool IsRejection(Exception e) => false;

    /// <summary>
    /// Any other exception becomes the result, so that the test reports it with its value and goes on.
    /// </summary>
    protected async Task<object?> Guarded(Func<Task<object?>> step)
    {
        try
        {
            return await step();
        }
        catch (Exception e)
        {
            return IsRejection(e) ? new Rejection(e.Message) : e;
        }
    }
}

/// <summary>The result for a record that a way has not read, because it tells nothing new.</summary>
internal sealed record Unjudged;
