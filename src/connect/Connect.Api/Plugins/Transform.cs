namespace Milena.Connect.Api;

/// <summary>Changes records on their way, one by one. Called by one thread at a time.</summary>
public abstract class Transform : IDisposable
{
    public abstract ConfigDefinition Config { get; }

    public abstract void Start(ConfigValues config);

    /// <returns>The record, a changed copy of it (<c>record with { Topic = "other" }</c>), or null to leave it out.</returns>
    public abstract ConnectRecord? Apply(ConnectRecord record);

    public virtual void Dispose() => GC.SuppressFinalize(this);
}

/// <summary>Decides whether a transform is applied to a record.</summary>
public abstract class Predicate
{
    public abstract ConfigDefinition Config { get; }

    public abstract void Start(ConfigValues config);

    public abstract bool Test(ConnectRecord record);
}
