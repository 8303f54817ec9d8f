using Milena.Host.Configuration;

namespace Milena.Host.Modules;

/// <summary>Whose rights the requests at a port have at the brokers.</summary>
public enum PortRights
{
    /// <summary>The service reads and writes its own topics only.</summary>
    None,

    /// <summary>The service checks its users' rights, and then acts with its own.</summary>
    Service,

    /// <summary>Those of the user that has logged in.</summary>
    User,
}

/// <summary>A port at which a module serves an API.</summary>
/// <param name="Key">Gives the setting <c>milena.KEY.listen</c>, the option <c>--KEY-listen</c> and the role.</param>
/// <param name="Name">The name in lists, such as the startup banner.</param>
/// <param name="Help">Follows "where" in the program's help.</param>
public sealed record ServicePort(string Key, string Name, int DefaultPort, string Help)
{
    /// <summary>The port is off unless <c>--roles</c> has this.</summary>
    public string Role { get; init; } = Key;

    /// <summary>Follows "the" in messages.</summary>
    public string Noun { get; init; } = Name;

    public bool IsHttp { get; init; } = true;

    /// <summary>Whether people open it in a browser. The startup banner names it first.</summary>
    public bool IsForBrowsers { get; init; }

    public PortRights Rights { get; init; }

    /// <summary>
    /// Chooses the address in place of the usual rule, and returns null for none. The ports before this one have theirs
    /// by then.
    /// </summary>
    public Func<GivenSettings, ServiceAddress?>? ChooseAddress { get; init; }

    /// <summary>Says in the help when the default applies, if it does not always.</summary>
    public string DefaultCondition { get; init; } = "";

    public string Setting => $"milena.{Key}.listen";

    public string Option => $"--{Key}-listen";

    internal HostPort DefaultAddress => new("127.0.0.1", DefaultPort);
}
