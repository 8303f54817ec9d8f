using Microsoft.AspNetCore.Http;
using Milena.Http;
using Milena.SchemaRegistry.Rules;
using Milena.Security;

namespace Milena.SchemaRegistry.Api;

/// <summary>Paths below <c>/config</c> and <c>/mode</c>.</summary>
internal sealed class SettingEndpoints(RegistryLog log)
{
    public void Map(RegistryRoutes routes)
    {
        foreach (var level in new[] { "", "/{subject}" })
        {
            routes.Get("/config" + level, GetConfigAsync);
            routes.Put("/config" + level, SetConfigAsync);
            routes.Delete("/config" + level, DeleteConfigAsync);
            routes.Get("/mode" + level, GetModeAsync);
            routes.Put("/mode" + level, SetModeAsync);
            routes.Delete("/mode" + level, DeleteModeAsync);
        }
    }

    private async Task GetConfigAsync(HttpContext context)
    {
        var state = await log.ReadAsync(context.RequestAborted);
        var level = context.Level(Operation.Describe);
        SubjectConfig config;
        if (level is null or SubjectName.AllContexts || context.Flag("defaultToGlobal"))
        {
            config = Levels.ConfigOf(state, level);
        }
        else
        {
            config = state.Configs.GetValueOrDefault(level) ?? throw RegistryErrors.NoSubjectConfig(level);
        }

        await WriteAsync(context, config);
    }

    private async Task SetConfigAsync(HttpContext context)
    {
        var request = await context.ReadRequestAsync(RegistryJson.Relaxed.JsonElement);
        var level = ValidLevel(context);
        var stored = await log.WriteAsync(
            state => SettingChanges.SetConfig(state, level, request), context.RequestAborted);
        var config = SettingChanges.AsRequest(stored);
        ChangeLog.Configured(log.Logger, NameOf(level), config.ToJsonString());
        await context.WriteJsonAsync(config, RegistryJson.Relaxed.JsonObject);
    }

    private async Task DeleteConfigAsync(HttpContext context)
    {
        var level = context.Level(Operation.Alter);
        var config = await log.WriteAsync(state => SettingChanges.DeleteConfig(state, level), context.RequestAborted);
        ChangeLog.Configured(log.Logger, NameOf(level), "none of its own");
        await WriteAsync(context, config);
    }

    private async Task GetModeAsync(HttpContext context)
    {
        var state = await log.ReadAsync(context.RequestAborted);
        var level = context.Level(Operation.Describe);
        string mode;
        if (level is null or SubjectName.AllContexts || context.Flag("defaultToGlobal"))
        {
            mode = Levels.ModeOf(state, level);
        }
        else
        {
            mode = state.Modes.GetValueOrDefault(level)?.Mode ?? throw RegistryErrors.NoSubjectMode(level);
        }

        await context.WriteJsonAsync(new ModeBody(mode), RegistryJson.Relaxed.ModeBody);
    }

    private async Task SetModeAsync(HttpContext context)
    {
        var request = await context.ReadRequestAsync(RegistryJson.Relaxed.ModeBody);
        var level = ValidLevel(context);
        var force = context.Flag("force");
        await log.WriteAsync(state => SettingChanges.SetMode(state, level, request.Mode, force), context.RequestAborted);
        ChangeLog.ModeSet(log.Logger, NameOf(level), request.Mode!);
        await context.WriteJsonAsync(request, RegistryJson.Relaxed.ModeBody);
    }

    private async Task DeleteModeAsync(HttpContext context)
    {
        var level = context.Level(Operation.Alter);
        var recursive = context.Flag("recursive");
        var mode = await log.WriteAsync(state => SettingChanges.DeleteMode(state, level, recursive), context.RequestAborted);
        ChangeLog.ModeSet(log.Logger, NameOf(level), "that of the next wider level");
        await context.WriteJsonAsync(new ModeBody(mode), RegistryJson.Relaxed.ModeBody);
    }

    private static string? ValidLevel(HttpContext context)
    {
        var level = context.Level(Operation.Alter);
        if (level is not null && !SubjectName.IsValidLevel(level))
        {
            throw RegistryErrors.InvalidSubject(level);
        }

        return level;
    }

    private static string NameOf(string? level) => level ?? "the default context";

    /// <summary>Writes settings without their subject. The path already names it; only the record in the topic includes it.</summary>
    private static Task WriteAsync(HttpContext context, SubjectConfig config) =>
        context.WriteJsonAsync(config with { Subject = null }, RegistryJson.Relaxed.SubjectConfig);
}
