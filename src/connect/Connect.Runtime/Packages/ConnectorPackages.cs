namespace Milena.Connect.Runtime;

/// <summary>A package with plug-ins.</summary>
/// <param name="Kinds">Some of source, sink, transform, converter and database.</param>
/// <param name="State">Whether connectors can use it.</param>
public sealed record ConnectorPackage(
    string Id, string Version, string Description, IReadOnlyList<string> Kinds, PackageState State)
{
    /// <summary>Whether Milena supports it like a built-in package. Otherwise it has community support.</summary>
    public bool IsOfMilena { get; init; }

    public string? Authors { get; init; }

    public string? License { get; init; }

    public string? ProjectUrl { get; init; }

    /// <summary>Where it is installed on this node; null for other packages.</summary>
    public string? Folder { get; init; }
}

public enum PackageState
{
    /// <summary>It comes with the program.</summary>
    BuiltIn,

    Installed,

    /// <summary>Available from a package feed.</summary>
    Available,
}

/// <param name="Problems">The errors of feeds that could not be queried.</param>
public sealed record ConnectorPackages(IReadOnlyList<ConnectorPackage> Packages, IReadOnlyList<string> Problems);
