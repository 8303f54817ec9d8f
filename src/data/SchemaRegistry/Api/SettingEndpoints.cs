using Microsoft.AspNetCore.Http;
using Milena.Http;
using Milena.SchemaRegistry.Rules;
using Milena.Security;

namespace Milena.SchemaRegistry.Api;

/// <summary>Paths below <c>/config</c> and <c>/mode</c>.</summary>
/// <remarks>A "level" is the scope of a setting: a subject, a context, or null for the default context.</remarks>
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
        var level = context.GetAuthorizedLevel(Operation.Describe);
        SubjectConfig config;
        if (level is null or SubjectName.AllContexts || context.GetQueryFlag("defaultToGlobal"))
        {
            config = Levels.GetEffectiveConfig(state, level);
        }
        else
        {
            config = state.Configs.GetValueOrDefault(level) ?? throw RegistryErrors.NoSubjectConfig(level);
        }

        await WriteConfigAsync(context, config);
    }

    private async Task SetConfigAsync(HttpContext context)
    {
        var request = await context.ReadRequestAsync(RegistryJson.Relaxed.JsonElement);
        var level = GetLevelToAlter(context);
        var stored = await log.WriteAsync(
            state => SettingChanges.SetConfig(state, level, request), context.RequestAborted);
        var config = SettingChanges.AsRequest(stored);
        ChangeLog.Configured(log.Logger, DescribeLevel(level), config.ToJsonString());
        await context.WriteJsonAsync(config, RegistryJson.Relaxed.JsonObject);
    }

    private async Task DeleteConfigAsync(HttpContext context)
    {
        var level = context.GetAuthorizedLevel(Operation.Alter);
        var config = await log.WriteAsync(state => SettingChanges.DeleteConfig(state, level), context.RequestAborted);
        ChangeLog.Configured(log.Logger, DescribeLevel(level), "none of its own");
        await WriteConfigAsync(context, config);
    }

    private async Task GetModeAsync(HttpContext context)
    {
        var state = await log.ReadAsync(context.RequestAborted);
        var level = context.GetAuthorizedLevel(Operation.Describe);
        string mode;
        if (level is null or SubjectName.AllContexts || context.GetQueryFlag("defaultToGlobal"))
        {
            mode = Levels.GetEffectiveMode(state, level);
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
        var level = GetLevelToAlter(context);
        var force = context.GetQueryFlag("force");
        await log.WriteAsync(
            state => SettingChanges.SetMode(state, level, request.Mode, force), context.RequestAborted);
        ChangeLog.ModeSet(log.Logger, DescribeLevel(level), request.Mode!);
        await context.WriteJsonAsync(request, RegistryJson.Relaxed.ModeBody);
    }

    private async Task DeleteModeAsync(HttpContext context)
    {
        var level = context.GetAuthorizedLevel(Operation.Alter);
        var recursive = context.GetQueryFlag("recursive");
        var mode =
            await log.WriteAsync(state => SettingChanges.DeleteMode(state, level, recursive), context.RequestAborted);
        ChangeLog.ModeSet(log.Logger, DescribeLevel(level), "that of the next wider level");
        await context.WriteJsonAsync(new ModeBody(mode), RegistryJson.Relaxed.ModeBody);
    }

    private static string? GetLevelToAlter(HttpContext context)
    {
        var level = context.GetAuthorizedLevel(Operation.Alter);
        if (level is not null && !SubjectName.IsValidLevel(level))
        {
            throw RegistryErrors.InvalidSubject(level);
        }

        return level;
    }

    private static string DescribeLevel(string? level) => level ?? "the default context";

    /// <summary>
    /// Writes settings without their subject. The path already names it; only the record in the topic includes it.
    /// </summary>
    private static Task WriteConfigAsync(HttpContext context, SubjectConfig config) =>
        context.WriteJsonAsync(config with { Subject = null }, RegistryJson.Relaxed.SubjectConfig);
}
