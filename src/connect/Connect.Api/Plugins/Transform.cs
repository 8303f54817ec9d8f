namespace Milena.Connect.Api;

/// <summary>Changes records on their way, one by one. Called by one thread at a time.</summary>
public abstract class Transform : IDisposable
{
    /// <summary>The transform's settings, without the prefix that they have in a connector's configuration.</summary>
    public abstract ConfigDefinition Config { get; }

    /// <summary>Called once, before the first record.</summary>
    /// <exception cref="ConfigException">A setting cannot be used.</exception>
    public abstract void Start(ConfigValues config);

    /// <summary>Transforms one record.</summary>
    /// <returns>
    /// The record, a changed copy of it (<c>record with { Topic = "other" }</c>), or null to leave it out.
    /// </returns>
    public abstract ConnectRecord? Apply(ConnectRecord record);

    /// <summary>Releases what the transform holds.</summary>
    public virtual void Dispose() => GC.SuppressFinalize(this);
}

/// <summary>Decides whether a transform is applied to a record.</summary>
public abstract class Predicate
{
    /// <summary>The predicate's settings, without the prefix that they have in a connector's configuration.</summary>
    public abstract ConfigDefinition Config { get; }

    /// <summary>Called once, before the first record.</summary>
    /// <exception cref="ConfigException">A setting cannot be used.</exception>
    public abstract void Start(ConfigValues config);

    /// <summary>Whether the record meets the condition.</summary>
    public abstract bool Test(ConnectRecord record);
}
